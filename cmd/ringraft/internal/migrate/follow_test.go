package migrate

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

func TestFollowDeletesNothingForASourceThatCannotLoad(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	source.do("SET", strings.Repeat("k", op.MaxLongKey+1), 1)
	c.do("FUNCTION", "LOAD", libraryNamed("own"))
	wantTexts(t, c.follow(Follow{From: source.whole()})(), "not empty", "1 function libraries")
	c.do("SET", "earlier", 1)
	for _, scan := range []bool{false, true} {
		wantTexts(t, c.follow(Follow{From: source.whole(), Replace: true, Scan: scan})(), "keeps its data", "rename it")
		c.want("1", "GET", "earlier")
		c.want("0", "EXISTS", Key{journalDB, journalName}.native())
	}
}

func TestEvictionPolicyComesAlong(t *testing.T) {
	t.Parallel()
	source := startRedis(t)
	for _, test := range []struct{ source, cluster, want rule.Policy }{
		{rule.NoEviction, rule.StringsLRU, rule.NoEviction},
		{rule.AllKeysLFU, rule.StringsLRU, rule.AllKeysLFU},
		{rule.AllKeysLRU, rule.NoEviction, rule.NoEviction},
	} {
		c := startCluster(t)
		c.set("maxmemory-policy", test.cluster.String())
		source.do("CONFIG", "SET", "maxmemory-policy", test.source)
		c.follow(Follow{From: source.whole()})
		mustSucceed(t, Finish(t.Context(), c.open(), false))
		if got := c.open().placed.Settings.Policy(); got != test.want {
			t.Errorf("%v: the policy is %v", test, got)
		}
		c.wantNotes(test.source.String())
	}
}

func TestFlushAtTheSourceStopsAtARule(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	source.do("SET", "job:1", 1)
	wait := c.follow(Follow{From: source.whole()})
	c.setRule(rule.Rule{Prefix: "job:", NoFlush: true})
	source.do("FLUSHALL")
	wantTexts(t, wait(), "FLUSHALL", `no-flush rule of "job:"`)
	wantTexts(t, c.follow(Follow{From: source.whole(), Replace: true})(), `no-flush rule of "job:"`)
	c.want("1", "GET", "job:1")

	c.setRule(rule.Rule{Prefix: "job:", Evict: "never"})
	c.follow(Follow{From: source.whole()})
	mustSucceed(t, Finish(t.Context(), c.open(), false))
	c.want("0", "DBSIZE")
	c.wantNotes(`deleting from cluster`, `"job:1"`)
}

func TestFinishNeedsAReplicaWithALink(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	master, c := startRedis(t, "--repl-ping-replica-period", "1"), startCluster(t)
	host, port, _ := net.SplitHostPort(master.Address)
	replica := startRedis(t, "--replicaof", host, port)
	c.follow(Follow{From: replica.whole()})
	master.do("CONFIG", "SET", "requirepass", "rotated")
	master.do("CLIENT", "KILL", "TYPE", "replica")
	master.do("SET", "orders", 1000)
	wantTexts(t, Finish(t.Context(), c.open(), false), "without a link to its master")
	_, err := Verify(t.Context(), c.open(), replica.whole(), func(Finding) {}, func(int) {})
	wantTexts(t, err, "without a link to its master")
	wantTexts(t, problemsOf(replica, nil), "without a link to its master")

	replica.do("CONFIG", "SET", "masterauth", "rotated")
	master.want("1", "WAIT", 1, 0)
	mustSucceed(t, Finish(t.Context(), c.open(), false))
	c.want("1000", "GET", "orders")
}

func TestReplicaMustHearFromItsMasterAfterEachRequest(t *testing.T) {
	var u upstream
	for i, step := range []struct {
		offset    string
		requested bool
		want      error
	}{
		{"10", false, nil}, {"24", true, errMasterSilent}, {"24", true, errMasterSilent}, {"38", true, nil}, {"38", false, nil}, {"38", true, errMasterSilent},
	} {
		if got := u.confirm(info{"master_link_status": "up", "master_repl_offset": step.offset}, step.requested); got != step.want {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}

func TestAppliedOffsetIsAcknowledgedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		r := &replication{ctx: t.Context(), advanced: make(chan struct{}, 1)}
		go r.sendAcknowledgements(redis.NewConn(ours, 0, 0))
		begun := time.Now()
		r.acknowledge(42)
		words, _ := redis.Strings(redis.NewConn(theirs, 0, 0).Receive())
		wantTexts(t, fmt.Sprint(words, " after ", time.Since(begun)), "[REPLCONF ACK 42] after 0s")
	})
}

func TestPreviewLeavesAllSegmentsToTheReader(t *testing.T) {
	s := newSpool()
	defer s.free()
	const size = segmentBytes + 100
	_, err := io.CopyN(s, rand.NewChaCha8([32]byte{}), size)
	mustSucceed(t, err)
	s.end(io.EOF)
	previewed, read := crc32.NewIEEE(), crc32.NewIEEE()
	_, err = io.CopyN(previewed, &preview{spool: s}, size)
	mustSucceed(t, err)
	_, err = io.CopyN(read, s, size)
	if err != nil || previewed.Sum32() != read.Sum32() {
		t.Errorf("the reader gets other bytes than the preview (%v)", err)
	}
}

func TestVerifyComparesTheRegistersOfHyperLogLogs(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	c.follow(Follow{From: source.whole()})
	source.do("PFADD", "counted", "a", "b")
	source.do("PFCOUNT", "counted")
	source.do("CONFIG", "SET", "hll-sparse-max-bytes", 0)
	source.do("PFADD", "dense", "a", "b")
	source.do("PFADD", "changed", "a")
	source.want("1", "WAIT", 1, 0)
	c.do("PFADD", "changed", "b")
	var found []string
	_, err := Verify(t.Context(), c.open(), source.whole(), func(f Finding) { found = append(found, f.Key.Name) }, func(int) {})
	mustSucceed(t, err)
	wantTexts(t, found, "[changed]")
}

func TestBackAsksBeforeItDeletesMostKeys(t *testing.T) {
	t.Parallel()
	target, c := startRedis(t), startCluster(t)
	target.do("MSET", "a", 1, "b", 1, "c", 1)
	c.do("SET", "a", 2)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	back := Back{To: Source{Server: target.Server}, Replace: true, Report: func(Status) { interrupt() }, Confirm: func(string) error { return errors.New("declined") }}
	wantTexts(t, back.Run(ctx, c.open()), "declined")
	c.wantNotes("has 3 keys", "deleted: 2 keys", `"b"`, `"c"`)
	target.want("3", "DBSIZE")
	target.want("1", "GET", "a")

	c.do("SET", "b", 2)
	c.do("FUNCTION", "LOAD", libraryNamed("ours"))
	mustSucceed(t, back.Run(ctx, c.open()))
	target.want("2", "DBSIZE")
	target.want("1", "FCALL", "ours", 0)
}

func TestAnEvictionEndsAMoveAndIsNamedOnlyToItsUser(t *testing.T) {
	t.Parallel()
	source := startRedis(t, "--maxmemory-policy", "allkeys-lru")
	c := startCluster(t)
	c.set("max-bytes", "1MiB")
	c.set("maxmemory-policy", "volatile-allstrings-lru")
	value := strings.Repeat("x", 100_000)
	source.do("SET", "{a}oldest", value)
	wait := c.follow(Follow{From: source.whole()})
	for i := range 12 {
		source.do("SET", fmt.Sprint("{a}", i), value)
	}
	cluster := c.open()
	var finishing sync.WaitGroup
	t.Cleanup(finishing.Wait)
	finishing.Go(func() { _ = Finish(t.Context(), cluster, false) }) // the follower's error has the cause
	evicted, found := errors.AsType[*transfer.Evicted](wait())
	if !found {
		t.Fatalf("the move ends with %v, want an eviction", wait())
	}
	wantTexts(t, evicted.Describe(), `keys were evicted: "{a}oldest"`)
	overview, err := Describe(t.Context(), cluster)
	if err != nil || !strings.Contains(overview.Problem, "has evicted") || strings.Contains(overview.Problem, "oldest") {
		t.Errorf("the status has %q, %v, want the eviction without its names", overview.Problem, err)
	}
}

func TestAStalledMoveServesNoExpiredKeyAndResumes(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	source.doEach("SET token valid EX 3600", "SET session open EX 3600")
	ctx, stall := context.WithCancel(t.Context())
	move := Follow{From: source.whole(), PSYNC: "PSYNC", Report: func(s Status) {
		if s.Phase == replaying {
			stall()
		}
	}}
	_ = move.Run(ctx, c.open()) // it is interrupted
	c.do("PEXPIREAT", "token", helddeadline.Hold(time.Now().UnixMilli()-1))
	awaitText(t, "unfinished move", func() string { return fmt.Sprint(c.conn.Do("GET", "token")) })
	if _, err := c.client.Get(t.Context(), "token"); err == nil {
		t.Error("the Go client gets the expired key")
	}
	for key, want := range map[string]int{"token": http.StatusUnprocessableEntity, "session": http.StatusOK} {
		res, err := http.Get("http://" + c.http + "/" + key)
		mustSucceed(t, err)
		res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("HTTP answers %d for %s; want %d", res.StatusCode, key, want)
		}
	}
	c.want("open", "GET", "session")
	source.do("EXPIRE", "token", 3600)
	c.finish(c.follow(Follow{From: source.whole()}))
	c.await("valid", "GET", "token")
}
