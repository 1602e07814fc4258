package raftfsm_test

import (
	"maps"
	"math/big"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func (m *model) Flush(o op.Flush) bool {
	databases := database.Set{Low: o.Databases, High: o.HighDatabase}
	for key, it := range m.records {
		if db, _ := database.Split([]byte(key)); !databases.Has(db) {
			continue
		}
		delete(m.records, key)
		if m.flushesAtOnce && !m.past(it, m.time) {
			m.nextVersion([]byte(key))
		}
	}
	return true
}

// values returns the records that have not expired.
func (m *model) values() map[string]string {
	values := map[string]string{}
	for key, it := range m.records {
		if !m.past(it, m.time) {
			values[key] = string(it.Value)
		}
	}
	return values
}

func (m *model) checkCounts(t *rapid.T, f *raftfsm.FSM) {
	m.forgetEnded(f)
	var want [database.Count]clusterop.KeyCount
	var deadlines [database.Count]big.Int
	for key, it := range m.records {
		db, _ := database.Split([]byte(key))
		want[db].Keys++
		if it.Deadline != 0 {
			want[db].Expiring++
			deadlines[db].Add(&deadlines[db], big.NewInt(it.Deadline))
		}
	}
	var counts [database.Count]clusterop.KeyCount
	for _, count := range f.Usage().CountKeys(0, database.Count-1, false) {
		if mean := new(big.Int).Div(&deadlines[count.DB], big.NewInt(max(count.Expiring, 1))); mean.Int64() != count.MeanDeadline {
			t.Fatalf("database %d has the mean deadline %d, want %d", count.DB, count.MeanDeadline, mean)
		}
		counts[count.DB] = clusterop.KeyCount{Keys: count.Keys, Expiring: count.Expiring}
	}
	for db := range want {
		if counts[db] != want[db] {
			t.Fatalf("database %d has %v, want %v", db, counts[db], want[db])
		}
	}
	if got := f.Stats(); got.Databases != clusterop.DatabaseCounts(want[:]) || got.Keys != int64(len(m.records)) {
		t.Fatalf("%d keys: %v, want %v", got.Keys, got.Databases, want[:database.LowCount])
	}
}

func (m *model) checkScan(t *rapid.T, f *raftfsm.FSM) {
	if got, want := Scanned(f), slices.Sorted(maps.Keys(m.values())); !slices.Equal(got, want) {
		t.Fatalf("a scan finds %q, want %q", got, want)
	}
}

// TestFlushedKeysAreAbsent: the model deletes them at once. The state machine keeps them for a while, and nobody can tell.
func TestFlushedKeysAreAbsent(t *testing.T) {
	t.Parallel()
	otherKey := rapid.SampledFrom([]string{"@db1:a", "@db1:{s}a", "@db1:{s}b", "@db15:a", "@db16:a", KeyIn(16, "a"), KeyIn(16, "{s}a"), KeyIn(1023, "{s}a")})
	rapid.Check(t, func(t *rapid.T) {
		settings := Current(op.GroupSettings{MaxBytes: 1 << 30})
		p := replicaPair{raftfsm.New(raftfsm.Config{Settings: settings}), raftfsm.New(raftfsm.Config{Settings: settings})}
		m := newModel(settings.MaxBytes)
		apply := func(t *rapid.T, e entry) {
			got := p.apply(t, e.encode())
			if want := m.apply(e, got); !SameResults(got, want) {
				t.Fatalf("%+v: results %+v, want %+v", e, got, want)
			}
		}
		write := func(t *rapid.T) {
			e := anyEntry(m.time, m.opened).Draw(t, "entry")
			e.commands = slices.DeleteFunc(e.commands, func(c op.Command) bool {
				return c.Op.Code() == op.CodeConfigure || c.Op.Code() == op.CodeSweep
			})
			other := op.Set{Key: []byte(otherKey.Draw(t, "other key")), TTL: anyTTL().Draw(t, "ttl")}
			e.commands = append(e.commands, op.Command{Op: other})
			apply(t, e)
		}
		t.Repeat(map[string]func(*rapid.T){
			"":           func(t *rapid.T) { m.checkCounts(t, p.other) },
			"write":      write,
			"write more": write,
			"read":       func(t *rapid.T) { m.checkReads(t, p.other, m.time) },
			"scan":       func(t *rapid.T) { m.checkScan(t, p.other) },
			"sweep": func(t *rapid.T) {
				p.apply(t, EntryOf(0, nil, groupop.Sweep{Limit: rapid.IntRange(1, 4).Draw(t, "limit")}))
			},
			"flush": func(t *rapid.T) {
				databases := rapid.SampledFrom([]uint16{0, 0, 1, 2, 1<<15 | 1, AllDatabases}).Draw(t, "databases")
				o := FlushOf(databases, rapid.SampledFrom([]int{0, 0, 100}).Draw(t, "limit"))
				if databases == 0 {
					o.HighDatabase = rapid.SampledFrom([]int{16, 1023}).Draw(t, "high database")
				}
				m.flushesAtOnce = o.Limit > 0 && !p.main.State().Records().Flushes().Pending()
				apply(t, entry{commands: Plain([]op.Write{o})})
			},
			"restore": func(t *rapid.T) {
				m.forgetEnded(p.main)
				snapshot := Persist(t, TakeSnapshot(t, p.main))
				p.other = Restored(t, snapshot)
				if got, want := BackedUp(t, snapshot), slices.Sorted(maps.Keys(m.records)); !slices.Equal(got, want) {
					t.Fatalf("a backup has %q, want %q", got, want)
				}
			},
		})
		SweepAll(t, p.main)
		feed := reader{at: op.Cursor{Index: 1}, records: map[string]string{}}
		for p.main.Applied() >= feed.at.Index {
			feed.follow(t, p.main, op.MaxKeys)
		}
		if got, want := slices.Sorted(maps.Keys(feed.records)), slices.Sorted(maps.Keys(m.values())); !slices.Equal(got, want) {
			t.Fatalf("the events leave %q, want %q", got, want)
		}
		if got, want := p.main.State().Records().Cache().Len(), len(feed.records); got != want {
			t.Fatalf("%d records take memory, want %d", got, want)
		}
	})
}
