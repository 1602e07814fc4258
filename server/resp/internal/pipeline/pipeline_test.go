package pipeline

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func TestABatchHasOneCommit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ commands, replies, events string }{
		"reads":              {"GET {t}a; MGET {t}a {t}b; SUNION {t}s {t}u; PING", "$-1 *2 $-1 $-1 *0 +PONG", ""},
		"messages":           {"PUBLISH c 1; PING; PUBLISH c 2", ":0 +PONG :0", "publish"},
		"single keys":        {"SET {t}a 1; PING; GET {t}a; INCR {t}a; GET {t}a", "+OK +PONG $1 1 :2 $1 2", "series"},
		"independent MGET":   {"SET {t}a 1; MGET {t}warm; SET {t}b 1", "+OK *1 $1 1 +OK", "series"},
		"an MGET at the end": {"SET {t}a 1; SET {t}b 1; MGET {t}warm", "+OK +OK *1 $1 1", "series"},
		"dependent MGET":     {"SET {t}a 1; MGET {t}a {t}b; SET {t}b 1", "+OK *2 $1 1 $-1 +OK", "series"},
		"MGET of a list":     {"RPUSH {t}l x; MGET {t}l {t}warm; MGET {t}a; SET {t}a 1", ":1 *2 $-1 $1 1 *1 $-1 +OK", "series"},
		"a wide MGET":        {"SET {t}a 1; MGET" + strings.Repeat(" {t}a", maxSeriesKeys+1) + "; SET {t}a 2", "+OK *65 " + strings.Repeat("$1 1 ", 65) + "+OK", "txn"},
		"store and announce": {"SET {t}a 1; PUBLISH c 1; SET {t}b 1; PUBLISH c 2", "+OK :0 +OK :0", "series publish"},
		"transactions":       {"MULTI; INCR {t}a; PUBLISH c 1; EXEC; PUBLISH c 2; MULTI; INCR {t}a; EXEC", "*2 :1 :0 :0 *1 :2", "txn publish"},
		"a pop that finds":   {"RPUSH {t}l x; BLPOP {t}l 0; SET {t}a 1", ":1 *2 $4 {t}l $1 x +OK", "txn"},
		"searches":           {"RPUSH {t}l x y; LREM {t}l 0 x; LREM {t}l 0 y", ":2 :1 :1", "txn"},
		"a hidden key":       {"RPUSH {t}l 1; LLEN {t}m; SORT {t}l STORE {t}m", ":1 :0 :1", "txn"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := newRig(t)
				time.Sleep(100 * time.Millisecond) // for the lease
				replies := r.connect(access.System).run(tc.commands)
				if events := r.takeEvents(); replies != tc.replies || events != tc.events {
					t.Errorf("replies %q by %q, want %q by %q", replies, events, tc.replies, tc.events)
				}
			})
		})
	}
}

func TestLargeResultsTakeOneMoreCommit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		value := strings.Repeat("v", txnop.SeriesAnswer/2)
		replies := r.connect(access.System).run(strings.Repeat("SET {t}a "+value+"; GET {t}a;", 20))
		if events := r.takeEvents(); strings.Count(replies, value) != 20 || events != "series txn" {
			t.Errorf("%d values by %q, want 20 by a series and a transaction", strings.Count(replies, value), events)
		}
	})
}

func TestAnMGetThatASeriesCutsOffShowsOneInstant(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		value := strings.Repeat("v", txnop.SeriesAnswer/2)
		replies := r.connect(access.System).run("SET {t}a " + value + "; MGET {t}a {t}a {t}a {t}a; SET {t}a 2; GET {t}a")
		want := "+OK *4 " + strings.Repeat("$16384 V ", 4) + "+OK $1 2"
		if got := strings.ReplaceAll(replies, value, "V"); got != want {
			t.Errorf("replies %q, want %q", got, want)
		}
	})
}

func TestAnMGetFailsWithItsSeries(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.failWrites(op.UnknownOutcome("lost"))
		replies := r.connect(access.System).run("SET {t}a 1; MGET {t}a {t}b; SET {t}b 1")
		if strings.Count(" "+replies, " -") != 3 || strings.Count(replies, "-UNKNOWN") != 2 {
			t.Errorf("replies %q, want an unknown outcome for each write, and one error for the read", replies)
		}
	})
}

func TestAWideMSetIsOneOperation(t *testing.T) {
	t.Parallel()
	mset := "MSET {t}l 1"
	for i := range leastPairs {
		mset += fmt.Sprintf(" {t}%d %d", i%(leastPairs-1), i)
	}
	for name, tc := range map[string]struct{ commands, replies, events string }{
		"alone":              {mset + "; MGET {t}l {t}0 {t}7", "+OK *3 $1 1 $2 31 $1 7", "mset"},
		"with another write": {mset + "; SET {t}a 1", "+OK +OK", "txn"},
		"without a value":    {mset + " {t}a; GET {t}7", "-ERR wrong number of arguments for 'mset' command $-1", ""},
		"with a long key":    {mset + " " + strings.Repeat("k", 2*op.MaxLongKey) + " 1; GET {t}7", "$-1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := newRig(t)
				c := r.connect(access.System)
				c.run("RPUSH {t}l x; SET {t}0 old EX 100")
				r.takeEvents()
				replies := c.run(tc.commands)
				if events := r.takeEvents(); !strings.HasSuffix(replies, tc.replies) || tc.events != "" && events != tc.events {
					t.Errorf("replies %.300q by %q, want %q by %q", replies, events, tc.replies, tc.events)
				}
				if ttl := c.run("TTL {t}0"); (ttl == ":-1") != (tc.events != "") {
					t.Errorf("the TTL of a key is %s", ttl)
				}
			})
		})
	}
}

// runTogether runs each pipeline on a connection of its own, and checks the replies. So many of them must join the shared series.
func (r *rig) runTogether(joining int, user *access.User, wanted map[string]string) {
	r.gather(joining)
	var all sync.WaitGroup
	for commands, want := range wanted {
		all.Go(func() {
			if got := r.connect(user).run(commands); !strings.HasPrefix(got, want) {
				r.t.Errorf("%s: %q, want %q", commands, got, want)
			}
		})
	}
	all.Wait()
}

func TestConnectionsShareASeriesAndGetTheirOwnReplies(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.runTogether(3, access.System, map[string]string{
			"INCRBY {t}a 1":                 ":1",
			"INCRBY {t}b 20; INCRBY {t}b 2": ":20 :22",
			"HSET {t}warm f v":              "-WRONGTYPE",
		})
		if events := r.takeEvents(); events != "series" {
			t.Errorf("sent %q, want one series", events)
		}
	})
}

func TestASharedSeriesLendsNoRights(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		users := access.NewDirectory()
		account := access.Account{Name: "shop", NoPass: true}
		account.Grants = []access.Grant{{Prefix: "{t}shop", Read: true, Write: true}}
		users.Set([]access.Account{account})
		shop := users.WithoutSecret("shop").ForRedis()

		r.gather(2)
		var first sync.WaitGroup
		first.Go(func() { r.connect(access.System).run("SET {t}a 1") })
		synctest.Wait()
		c := r.connect(shop)
		if got := c.run("SET {t}bank 1"); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("another user's key: %q, want NOPERM", got)
		}
		if got := c.run("SET {t}shop 1"); got != "+OK" {
			t.Errorf("its own key: %q, want OK", got)
		}
		first.Wait()
	})
}

func TestAReservedKeyDelaysNoOtherConnection(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		const lease = 2 * time.Second
		index, _ := r.Shard.Replicas().Reserve(ctx, r.GroupOf("{t}"), r.Shard.Replicas().NewReservation(), [][]byte{[]byte("{t}busy")}, lease)
		if index == 0 {
			t.Fatal("the key was not reserved")
		}
		begun := time.Now()
		r.gather(2)
		var all sync.WaitGroup
		for key, waits := range map[string]bool{"{t}busy": true, "{t}free": false} {
			all.Go(func() {
				got := r.connect(access.System).run("INCR " + key)
				if waited := time.Since(begun) > lease/2; got != ":1" || waited != waits {
					t.Errorf("%s: %q after %v", key, got, time.Since(begun))
				}
			})
		}
		all.Wait()
	})
}

func TestNothingRunsBehindADroppedWrite(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"INCR {t}n", "INCRBYFLOAT {t}n 1", "MULTI; INCR {t}n; EXEC"} {
		for _, failure := range []*op.Error{op.Unavailable("no leader"), op.UnknownOutcome("no answer")} {
			bubble.Test(t, func(t *testing.T) {
				r := newRig(t)
				c := r.connect(access.System)
				r.failWrites(failure)
				c.run(first + "; PUBLISH c 1")
				if events := r.takeEvents(); !c.DroppedWrite() || strings.Contains(events, "publish") {
					t.Errorf("%s, %v: halted: %v, after %q", first, failure, c.DroppedWrite(), events)
				}
				r.failWrites(nil)
				replies := c.run("INCR {t}n; PUBLISH c 2; MULTI; INCR {t}n; EXEC")
				if events := r.takeEvents(); events != "" || strings.Contains(replies, "UNKNOWN") {
					t.Errorf("%s, %v: %q by %q, want only refusals", first, failure, replies, events)
				}
				c.Resume()
				if got := c.run("INCR {t}n"); got != ":1" {
					t.Errorf("%s, %v: %q after the halt, want :1", first, failure, got)
				}
			})
		}
	}
}

func TestPushesKeepTheirOrderDuringABurst(t *testing.T) {
	t.Parallel()
	q := newTestReplies()
	q.Push(wire.NewPush(1))
	buffer, _ := q.borrow(10, false)
	q.Push(wire.NewPush(2))
	q.giveBack(append(buffer, "+OK\r\n"...))
	if got, want := drain(q), "*1 :1 *1 :2 +OK"; got != want {
		t.Errorf("the client gets %q, want %q", got, want)
	}
}

func TestTheFirstInvalidationOvertakesNoEarlierReply(t *testing.T) {
	t.Parallel()
	q := newTestReplies()
	q.Add([]byte("+kept\r\n"))
	buffer, _ := q.borrow(10, true)
	q.Push(wire.NewPush(1))
	q.giveBack(append(buffer, "+OK\r\n"...))
	if got, want := drain(q), "+kept *1 :1 +OK"; got != want {
		t.Errorf("the client gets %q, want %q", got, want)
	}
}
