package view_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/view"
)

// pageCounter is a view that counts the records at which a scan looks.
type pageCounter struct {
	*view.View
	looked int
}

func (c *pageCounter) Page(slot uint16, attached bool, after, prefix []byte, limit, look int) ([]op.Keyed, []byte, int) {
	page, next, looked := c.View.Page(slot, attached, after, prefix, limit, look)
	c.looked += looked
	return page, next, looked
}

// scanAllSlots returns the sorted keys of a scan, and at how many records it has looked.
func scanAllSlots(f *raftfsm.FSM, o op.Scan) (keys []string, looked int) {
	counter := &pageCounter{View: new(view.View)}
	counter.Open(f.State().Source(), view.Reading{Clock: 1000}, false)
	o.Last = op.Slots - 1
	o.Limit = op.MaxKeys
	for o.Cursor = op.ScanCursor(0, nil); len(o.Cursor) > 0; {
		res := o.Read(counter)
		for _, it := range res.Items {
			keys = append(keys, string(it.Key))
		}
		o.Cursor = res.Next
	}
	slices.Sort(keys)
	return keys, counter.looked
}

func TestScansThatSkipSlotsMissNoKey(t *testing.T) {
	t.Parallel()
	prefixes := []string{"", "a", "@", "@d", "@db", "@db1", "@db1:", "@db1:a", "@db15:", "@db16:"}
	random := rand.New(rand.NewPCG(1, 2))
	f := Limited(1 << 20)
	stored := map[string]bool{}
	for range 2000 {
		key := fmt.Sprint(prefixes[random.IntN(len(prefixes))], random.IntN(30))
		stored[key] = random.IntN(3) > 0
		Do(t, f, 1000, op.Delete{Key: []byte(key)})
		switch {
		case !stored[key]:
		case random.IntN(2) == 0:
			Do(t, f, 1000, Set(key, "v"), Set(key, "longer"))
		default:
			Do(t, f, 1000, op.Element{Key: []byte(key), Name: []byte("sadd"), Args: [][]byte{[]byte("m")}})
		}
	}
	for _, f := range []*raftfsm.FSM{f, Restored(t, Persist(t, TakeSnapshot(t, f)))} {
		for _, prefix := range prefixes {
			all, _ := scanAllSlots(f, op.Scan{Prefix: []byte(prefix)})
			first, _ := scanAllSlots(f, op.Scan{Prefix: []byte(prefix), Database0: true})
			for key, exists := range stored {
				want := exists && strings.HasPrefix(key, prefix)
				db, _ := database.Split([]byte(key))
				if slices.Contains(all, key) != want || db == 0 && slices.Contains(first, key) != want {
					t.Errorf("prefix %q: a scan is wrong about %q, which exists: %v", prefix, key, exists)
				}
			}
		}
	}
}

func TestAScanOfASmallDatabaseSkipsTheOthers(t *testing.T) {
	t.Parallel()
	const others = 10 * op.Slots
	media := string(op.XXHash.MediaKey([]byte("small")))
	for _, tc := range []struct {
		large, key string
		scan       op.Scan
	}{
		{"", "@db1:small", op.Scan{Prefix: []byte("@db1:")}},
		{"@db1:", "small", op.Scan{Database0: true}},
		{"@db1:", "small", op.Scan{Prefix: []byte("s")}},
		{"", media, op.Scan{Attached: true, Fronts: true}},
	} {
		f := Limited(1 << 30)
		var writes []op.Write
		for i := range others {
			writes = append(writes, Set(fmt.Sprint(tc.large, i), "v"))
		}
		Do(t, f, 1000, append(writes, Set(tc.key, "v"))...)
		keys, looked := scanAllSlots(f, tc.scan)
		if !slices.Contains(keys, tc.key) || looked > 50 {
			t.Errorf("%s of %q has looked at %d records and found %q; want the key, from one slot", tc.scan.Code(), tc.key, looked, keys)
		}
	}
}
