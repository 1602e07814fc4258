package redis

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// countingStore adds up the bytes of the entries that its replicas log.
type countingStore struct {
	*storage.Memory
	bytes *atomic.Int64
}

func (s countingStore) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := s.Memory.OpenReplica(group, generation)
	if err == nil {
		r.Logs = countingLogs{r.Logs, s.bytes}
	}
	return r, err
}

type countingLogs struct {
	raft.LogStore
	bytes *atomic.Int64
}

func (l countingLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l countingLogs) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		l.bytes.Add(int64(len(entry.Data)))
	}
	return l.LogStore.StoreLogs(entries)
}

// partialChanges are pipelines on the bitmaps a and b, with the end of their last reply. Most change both ends of a bitmap.
var partialChanges = []struct{ commands, reply string }{
	{"DEL a b ; MULTI ; SETBIT a 799999 1 ; SETBIT b 7 1 ; SETBIT b 799999 1 ; EXPIRE a 900 ; STRLEN b ; EXEC", ":100000"},
	{"MULTI ; SETBIT a 0 1 ; SETBIT a 799990 1 ; EXPIRE a 800 ; SETBIT b 9 1 ; BITCOUNT a ; EXEC", ":3"},
	{`EVAL "redis.call('setrange', 'a', 1, 'x') redis.call('persist', 'a') return redis.call('append', 'a', 'y')" 0`, ":100001"},
	{"BITFIELD a SET u8 16 1 INCRBY u8 799984 1 ; MSET c 1 d 1 ; GETBIT a 23 ; SETBIT b 10 1 ; SETBIT b 799000 1 ; GETBIT b 10", ":1"},
	{"WATCH a ; MULTI ; SETRANGE a 3 z ; SETRANGE a 99000 z ; PEXPIREAT a 4000000000000 ; GETRANGE a 99000 99000 ; EXEC", "z"},
	{"MULTI ; EXPIRE a 700 ; EXPIRE b 700 NX ; EXEC ; PERSIST a ; GETEX b PERSIST ; TTL b", ":-1"},
	{"BITOP OR a a b ; BITCOUNT a 0 0", ":2"},
}

// TestSimPartsOfLargeStringsAreLogged counts the bytes in the logs of one node.
func TestSimPartsOfLargeStringsAreLogged(t *testing.T) {
	t.Parallel()
	const most = 2000 // bytes; a bitmap has 100,000
	for _, groups := range []int{1, 4} {
		t.Run(fmt.Sprint("groups ", groups), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				var logged atomic.Int64
				c := newFarCluster(t, groups)
				c.Nodes["n1"].Wrap = func(shard.Store) shard.Store { return countingStore{c.Nodes["n1"].Store, &logged} }
				c.open()
				for _, events := range []string{`""`, "KEA"} {
					for _, site := range c.sites() {
						conn := c.fronts.dial(site.node)
						c.pipeline(conn, "CONFIG SET notify-keyspace-events "+events)
						for _, change := range partialChanges {
							logged.Store(0)
							replies := c.pipeline(conn, change.commands)
							time.Sleep(5 * farRoundTrip)
							if got := lastText(replies); !strings.HasSuffix(got, change.reply+"\r\n") {
								t.Errorf("%s at %s: %q, want %q", change.commands, site.name, got, change.reply)
							}
							if n := logged.Load(); n == 0 || n > most {
								t.Errorf("%s at %s, with events %s: %d bytes were logged, want 1 to %d", change.commands, site.name, events, n, most)
							}
						}
					}
				}
			})
		})
	}
}

// lastText returns the last reply that is no array.
func lastText(replies []redis.Reply) string {
	last := replies[len(replies)-1]
	if len(last.Items) > 0 {
		return lastText(last.Items)
	}
	return last.Text
}

func TestSimLongKeysAndStringsOutlastASplitARestartAndAMove(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 1)
		key := []byte("{limits}" + strings.Repeat("k", op.MaxLongKey-len("{limits}")))
		bit := op.Splice{Key: []byte("bits"), At: op.MaxLongString - 1, Part: []byte{1}, Max: op.MaxLongString}
		c.Do(op.Set{Key: key, Value: []byte("v")}, op.Local)
		c.Do(bit, op.Local)
		c.Split(2)
		c.RestartAll()
		c.CheckDigests() // it waits for the followers
		c.WantValues(map[string][]byte{string(key): []byte("v")})
		if res := c.Do(op.GetRange{Key: bit.Key, Start: bit.At, End: -1}, op.Linearizable); string(res.Value) != "\x01" {
			t.Errorf("the string ends with %q, %v", res.Value, res.Err)
		}
		c.CheckDigests()

		c.Join("n4")
		c.SetNode("n2", "leaving")
		c.Settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 })
		if res := c.At("n4", op.GetRange{Key: bit.Key, Start: bit.At, End: -1}, op.Local); string(res.Value) != "\x01" {
			t.Errorf("after the move the string ends with %q, %v", res.Value, res.Err)
		}
		if res := c.At("n4", op.Get{Key: key}, op.Local); string(res.Value) != "v" {
			t.Errorf("after the move the long key holds %q, %v", res.Value, res.Err)
		}
	})
}
