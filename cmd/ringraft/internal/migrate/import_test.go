package migrate

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

func TestInputThatCannotLoadDeletesNothing(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.set("max-bytes", "2MiB")
	c.setRule(rule.Rule{Prefix: "{quota}", MaxBytes: rule.MinQuota})
	c.do("SET", "earlier", 1)
	for want, content := range map[string]string{
		"lacks the command JSON.SET": encode("SET a 1", "JSON.SET b . 1"),
		"lacks the command SWAPDB":   encode("SET a 1", "SWAPDB 0 1"),
		"WRONGTYPE":                  encode("SET a 1", "LPOP a"),
		"syntax error":               encode("SET a 1", "SET b 1 NEWOPTION"),
		"DB index":                   encode("SET a 1", "SELECT 1024", "SET b 1"),
		"config set databases":       encode("SET a 1", "SELECT 16", "SET b 1"),
		"would get about 2.9 MiB":    encode("APPEND a " + strings.Repeat("x", 3_000_000)),
		"would get about 2.4 MiB":    dumpOf(stringParts("{tag}", 25)...),
		`the quota of "{quota}"`:     dumpOf(stringParts("{quota}", 11)...),
		"reserves its prefix":        dumpOf(stringParts(string(op.AttachedKey(1, op.QueueKind, nil)), 1)...),
		"does not load":              dumpOf(libraryParts([]string{libraryNamed("broken") + " end"})...),
		"cut off":                    dumpOf(stringParts("k", 2)...)[:150_000],
	} {
		for _, im := range []Import{{Replace: true}, {Merge: true, Head: []byte(content)}} {
			wantTexts(t, c.load(im, content), "nothing was stored", want)
			c.want("1", "GET", "earlier")
			c.want("1", "DBSIZE")
			c.want("0", "EXISTS", Key{journalDB, journalName}.native())
		}
	}
}

func TestReplaceNamesItsDeletionAndRespectsRules(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.do("SET", "session:1", 1)
	c.do("FUNCTION", "LOAD", libraryNamed("old"))
	c.setRule(rule.Rule{Prefix: "session:", NoFlush: true})
	file := dumpOf(libraryParts([]string{libraryNamed("new")})...) + encode("INCR n")
	wantTexts(t, c.load(Import{Replace: true}, file), `no-flush rule of "session:"`)
	c.want("1", "GET", "session:1")

	c.setRule(rule.Rule{Prefix: "session:", Evict: "never"})
	mustSucceed(t, c.load(Import{Replace: true}, file))
	c.wantNotes(`1 keys and 1 function libraries, such as key "session:1"`)
	c.want("0", "EXISTS", "session:1")
	c.want("1", "GET", "n")
	c.want("1", "FCALL", "new", 0)
}

func TestMergedCommandsOverwriteOnlyTheirKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.do("MSET", "own", 1, "jobs", "a string")
	c.do("FUNCTION", "LOAD", libraryNamed("own"))
	for range 2 {
		mustSucceed(t, c.load(Import{Merge: true}, encode("FLUSHALL", "FUNCTION FLUSH", "INCRBY balance 5", "RPUSH jobs mail")))
		c.want("5", "GET", "balance")
		c.want("1", "LLEN", "jobs")
		c.want("1", "GET", "own")
		c.want("1", "FCALL", "own", 0)
	}
}

func TestMergeEvictsNoKeyOfTheCluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.set("max-bytes", "4MiB")
	for range 2 { // the second one fits because it overwrites
		mustSucceed(t, c.load(Import{Merge: true}, dumpOf(stringParts("{tag}a", 25)...)))
	}
	wantTexts(t, c.load(Import{Merge: true}, dumpOf(stringParts("{tag}b", 25)...)), "nothing was stored", "too small")
	c.want("25", "DBSIZE")
}

// The last part of the list waits in its lane, while the strings of another lane displace the first parts.
func TestAnEvictedKeyGetsNoLaterPart(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.set("max-bytes", "4MiB")
	c.set("maxmemory-policy", "allkeys-lru")
	placed := c.open().placed
	fillers := stringParts("{tag}", 100)
	filled := transfer.LaneOf(&placed, fillers[0].Key)
	list := &rdb.Part{Type: rdb.List, Elements: slices.Repeat([]rdb.Element{{Value: make([]byte, 100)}}, 24_000)}
	for lane := filled; lane == filled || lane.Group != filled.Group; lane = transfer.LaneOf(&placed, list.Key) {
		list.Key = append(list.Key, 'l')
	}
	mustSucceed(t, c.load(Import{Evict: func(context.Context) error { return nil }}, dumpOf(slices.Insert(fillers, 0, list)...)))
	c.want("0", "LLEN", list.Key)
}

func TestAStreamMayEvictToo(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.set("max-bytes", "4MiB")
	c.set("maxmemory-policy", "volatile-allstrings-lru")
	dump := dumpOf(stringParts("{tag}", 100)...)
	mustSucceed(t, c.load(Import{Head: []byte(dump[:100]), Evict: func(context.Context) error { return nil }}, dump))
	c.want("1", "EXISTS", "{tag}99")
}

func TestMergeReleasesDeadlinesOfAFailedImport(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	wantTexts(t, c.load(Import{}, encode("SET old 1 EXAT 1700000000", "LPOP old")), "WRONGTYPE")
	wantTexts(t, Finish(t.Context(), c.open(), false), "incomplete")
	c.want("1", "EXISTS", "old")
	mustSucceed(t, c.load(Import{Merge: true}, encode("SET new 1")))
	c.want("0", "EXISTS", "old")
}

func TestBatchBeyondTheLimitsOfATransactionIsDivided(t *testing.T) {
	short.Skip(t)
	c := startCluster(t)
	file := encode("MULTI")
	const bitmaps = op.MaxTxnBytes>>20 + 2
	for i := range bitmaps {
		file += encode("INCR n", fmt.Sprintf("SET day%d 0", i), fmt.Sprintf("SETBIT day%d %d 1", i, 8<<20-1)) // after SET, all bytes count
	}
	mustSucceed(t, c.load(Import{}, file+encode("EXEC")))
	c.want(fmt.Sprint(bitmaps), "GET", "n")
	c.want(fmt.Sprint(bitmaps+1), "DBSIZE")
}

func TestBatchesAreDividedBetweenTransactions(t *testing.T) {
	for names, want := range map[string]int{
		"A B": 1, "A B C D": 2, "A MULTI B C D E EXEC": 1, "MULTI A B C D EXEC E": 4, "MULTI A B C EXEC MULTI D EXEC": 3, "MULTI A B C D EXEC": 2,
	} {
		r := commandReader{in: bufio.NewReader(strings.NewReader(encode(strings.Fields(names)...)))}
		b, err := r.batch()
		mustSucceed(t, err)
		if got := middleOf(b.commands); got != want {
			t.Errorf("%s: divided after %d commands, want %d", names, got, want)
		}
	}
}

func TestDirectoryWithANewerDumpIsRefused(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, at int64) {
		path := filepath.Join(dir, name)
		mustSucceed(t, os.WriteFile(path, nil, 0o600))
		mustSucceed(t, os.Chtimes(path, time.Time{}, time.Unix(at, 0)))
	}
	write("appendonly.aof", 2000)
	write("dump.rdb", 1000)
	files, _ := FilesAt(dir)
	wantTexts(t, files, "appendonly.aof")
	write("dump.rdb", 3000)
	_, err := FilesAt(dir)
	wantTexts(t, err, "dump.rdb, which may be newer")
}

// TestEstimateCoversTheStoredSize, so data that passes the check does not fail after --replace has deleted.
func TestEstimateCoversTheStoredSize(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t)
	keys := transfer.NewLoader(transfer.LoaderConfig{Cluster: direct.Of(c.client), Map: c.open().placed, Patience: patience, Images: true})
	defer keys.Close()
	stored := func() (bytes int64) {
		nodes, err := direct.Of(c.client).Status(t.Context())
		mustSucceed(t, err)
		for _, r := range nodes[0].Replicas {
			bytes += r.Bytes - r.SessionBytes
		}
		return bytes
	}
	for _, kind := range []rdb.Type{rdb.List, rdb.Set, rdb.Sorted, rdb.Hash, rdb.Stream} {
		for _, shape := range [][3]int{{1, 8}, {100, 8}, {30_000, 8}, {3000, 8, 1}, {100, 40}, {12_000, 100}, {1000, 100, 1}, {300, 300}, {1500, 600}, {200, 1100}, {100, 2100}, {20, 20_000}} {
			p := randomPart(kind, shape[0], shape[1], shape[2] == 1)
			p.Key = fmt.Append(nil, kind, shape)
			before := stored()
			payload := rdb.Redis.Payload(p)
			var estimate int64
			mustSucceed(t, rdb.ReadPayload(payload, rdb.Part{Key: p.Key}, func(part *rdb.Part) error {
				estimate += new(transfer.Builder).Cost(transfer.Key{Part: part})
				return keys.Add(t.Context(), transfer.Key{Part: part}, 0)
			}))
			mustSucceed(t, keys.Flush(t.Context()))
			if size := stored() - before; estimate < size || estimate > size*5/4 {
				t.Errorf("%s takes %d bytes, and the estimate is %d", p.Key, size, estimate)
			}
		}
	}
}

// randomPart has n elements with texts of one size. With extras, fields expire and entries are pending.
func randomPart(kind rdb.Type, n, size int, extras bool) *rdb.Part {
	random := rand.NewChaCha8([32]byte{})
	p := &rdb.Part{Type: kind}
	consumer := rdb.Consumer{Name: []byte("worker")}
	for i := range n {
		e := rdb.Element{Name: make([]byte, size), Score: float64(random.Uint64())}
		_, _ = random.Read(e.Name) // it never fails
		if kind == rdb.Hash {
			e.Value = e.Name
		}
		id := rdb.ID{Ms: uint64(1e12 + i)}
		if extras && kind == rdb.Hash {
			e.Deadline = helddeadline.Hold(1)
		} else if extras {
			consumer.Pending = append(consumer.Pending, rdb.Pending{ID: id, Since: 1e12, Times: 1})
		}
		if kind == rdb.Stream {
			p.Entries = append(p.Entries, rdb.Entry{ID: id, Fields: [][]byte{[]byte("field"), e.Name}})
			p.State = &rdb.StreamState{Last: id, Added: int64(n), Groups: []rdb.Group{{Name: []byte("group"), Last: id, Consumers: []rdb.Consumer{consumer}}}}
		} else {
			p.Elements = append(p.Elements, e)
		}
	}
	return p
}

func TestLongMembersAreImportedAndUpdated(t *testing.T) {
	short.Skip(t)
	c := startCluster(t)
	long := strings.Repeat("m", 6<<20)
	var parts []*rdb.Part
	for key, kind := range map[string]rdb.Type{"set": rdb.Set, "zset": rdb.Sorted, "hash": rdb.Hash} {
		parts = append(parts, &rdb.Part{Type: kind, Key: []byte(key), Elements: []rdb.Element{{Name: []byte(long)}}})
	}
	mustSucceed(t, c.load(Import{}, dumpOf(parts...)+encode("XGROUP CREATE stream "+long+" 0 MKSTREAM")))
	c.want("0", "SADD", "set", long)
	c.want("0", "ZADD", "zset", 2, long)
	c.want("0", "HSET", "hash", long, 2)
	c.want("1", "XGROUP", "CREATECONSUMER", "stream", long, long)
}

func TestOnlyKeysThatCommandsUseAreReplayed(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	past := int64(1_700_000_000_000)
	dump := dumpOf(
		&rdb.Part{Type: rdb.String, Key: []byte("extended"), Value: []byte("1"), Deadline: past},
		&rdb.Part{Type: rdb.String, Key: []byte("expired"), Value: []byte("1"), Deadline: past},
		&rdb.Part{Type: rdb.Set, Key: []byte("deleted"), Elements: []rdb.Element{{Name: []byte("m")}}},
		&rdb.Part{Type: rdb.Set, Key: []byte("overwritten"), Elements: []rdb.Element{{Name: []byte("m")}}},
	)
	mustSucceed(t, c.load(Import{}, dump+encode(
		"PERSIST extended", "DEL deleted", "SET overwritten 1", "SET overwritten 2 PXAT 3150000000000", "SET ended 1", "SET ended 2 EXAT 1700000000",
		"SET source 1 EXAT 1700000000", "RENAME source target", "PERSIST target", "SET source 2",
		"SELECT 1", "SET moved 1", "MOVE moved 0", "SET @db2:n 1", "INCR @db2:n",
	)))
	c.want("1", "GET", "extended")
	c.want("2", "GET", "overwritten")
	c.want("3150000000", "EXPIRETIME", "overwritten")
	c.want("1", "GET", "target")
	c.want("2", "GET", "source")
	c.want("1", "GET", "moved")
	c.want("2", "GET", "@db1:@db2:n")
	c.want("0", "EXISTS", "expired", "deleted", "ended")
}

func TestALoaderStopsAfterATakeover(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	old, err := c.open().journal(journalName).newLoader(t.Context())
	mustSucceed(t, err)
	defer old.close()
	next, err := c.open().journal(journalName).newLoader(t.Context())
	mustSucceed(t, err)
	defer next.close()
	mustSucceed(t, old.store(t.Context(), &rdb.Part{Type: rdb.String, Key: []byte("late")}))
	if err := old.flush(t.Context()); err != errTakenOver {
		t.Errorf("got %v, want %v", err, errTakenOver)
	}
	c.want("0", "EXISTS", "late")
}
