package state

import (
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/raftfsm/internal/observe"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// groupOps applies the operations that concern the whole group: flushes, splits, the clock and dictionaries.
type groupOps struct {
	core
	state *State
}

func (g *groupOps) Flush(o op.Flush) (complete bool) {
	databases := database.Set{Low: o.Databases, High: o.HighDatabase}
	g.state.breakPrefixLocks(databases)
	g.records.Leases().EndIn(databases)
	g.records.Dictionaries().RetireIn(databases)
	g.logFlush(databases, false)
	return g.records.Flushes().Flush(databases, g.txns.LockedKeys(), o.Limit)
}

func (g *groupOps) NoteFlush(o op.NoteFlush) {
	databases := database.Set{Low: o.Databases, High: o.HighDatabase}
	g.logFlush(databases, true)
	g.records.Leases().EndIn(databases)
}

func (g *groupOps) OutdateLoads(o op.OutdateLoads) { g.records.Leases().Outdate(o.Covers) }

func (g *groupOps) logFlush(databases database.Set, keyByKey bool) {
	if g.records.Owned().Following() { // the entry is in the log of the parent
		return
	}
	observers := g.records.Observers()
	observers.Flushes().Add(observe.Flush{
		Index: observers.Feed().Index(), Databases: databases.Low, HighDatabase: databases.High, KeyByKey: keyByKey, Keys: g.countKeys(databases),
	})
}

// countKeys returns [observe.Flush.Keys].
func (g *groupOps) countKeys(databases database.Set) []int64 {
	keys := make([]int64, database.LowCount)
	var sum int64
	for i := range keys {
		if db := databases.High + i; databases.Has(db) {
			keys[i] = g.records.Keys().Of(db, nil).Keys
			sum += keys[i]
		}
	}
	if databases == database.All() && sum < g.records.Keys().Total() {
		return nil
	}
	return keys
}

// Split takes slots away. In the child, it takes those that the parent keeps.
func (g *groupOps) Split(o groupop.Split) bool {
	owned := g.records.Owned()
	if owned.Open != 0 || o.Change <= owned.Split || g.txns.NumLocked() > 0 {
		return false
	}
	g.state.breakPrefixLocks(database.All())
	if owned.Follows == o.Change {
		g.sessions.SkipIDs(firstSession(g.sessions.Opened()>>resetShift, o.Child))
	}
	changes := g.records.Observers().Feed()
	g.records.SetOwned(owned.AfterSplit(o, changes.Index()))
	changes.Waits.ChangedAll()
	return true
}

// EndSplit decides what becomes of the slots that a split has taken away.
func (g *groupOps) EndSplit(o groupop.EndSplit) {
	owned := g.records.Owned()
	if owned.Open == 0 || owned.Split != o.Change {
		return
	}
	g.records.SetOwned(owned.Decided(o.Gone))
	if !o.Gone {
		g.records.Observers().Feed().Reset() // it lacks what was evicted meanwhile
	}
}

// SetClock reports whether the group has the LogOffset of o now.
func (g *groupOps) SetClock(o groupop.SetClock) bool {
	now := g.records.Now()
	next := g.records.Clock().Stored()
	if o.Epoch >= next.Epoch {
		next.Epoch = o.Epoch
		next.WallOffset = o.WallOffset
	}
	grows := o.LogOffset > next.LogOffset && o.LogOffset <= snapfile.MaxTime-now
	back := min(o.SetBack, o.LogOffset-next.LogOffset, now-1)
	switch {
	case grows && back <= 0:
		next.LogOffset = o.LogOffset
	case grows && !g.hasPendingRecords():
		next.LogOffset = o.LogOffset
		next.Fence = min(max(now, next.Fence), now-back+txnop.MaxLead+op.MaxTxnSkew) // no attempt under way has a later deadline
		g.shift(-back, next.Fence)
	}
	g.records.Clock().Store(next)
	return next.LogOffset >= o.LogOffset
}

// shift adds so many ms to all times of the state.
func (g *groupOps) shift(by, fence int64) {
	g.records.Clock().Shift(by)
	g.sessions.Shift(by)
	g.txns.Shift(by, fence)
	g.state.entry.before = timeshift.Add(g.state.entry.before, by)
}

// hasPendingRecords reports whether a transaction, a restore or a split has records that a shift would miss.
func (g *groupOps) hasPendingRecords() bool {
	return g.txns.NumLocked() > 0 || g.state.restore.staged != nil || g.records.Owned().Open != 0 || g.records.Owned().HasForeign()
}

func (g *groupOps) HasDictionary(id compressed.ID) bool { return g.records.Dictionaries().Has(id) }

func (g *groupOps) StoreDictionary(d *compressed.Dictionary) (stored bool) {
	return g.records.Dictionaries().Store(d)
}

func (g *groupOps) RetireDictionary(id compressed.ID) {
	g.records.Dictionaries().Retire(id, g.preparedDictionaries())
}

// CheckDictionaries refuses a loaded state that lacks one.
func (g *groupOps) CheckDictionaries() error {
	return g.records.Dictionaries().Check(g.preparedDictionaries())
}

// preparedDictionaries returns those that the effects of prepared transactions need.
func (g *groupOps) preparedDictionaries() map[compressed.ID]bool {
	needed := map[compressed.ID]bool{}
	for _, r := range g.txns.Unfinished() {
		for i := 0; r.Part != nil && i < len(r.Part.Effects); i++ {
			if rec := &r.Part.Effects[i].Record; rec.Compressed {
				needed[compressed.DictionaryOf(rec.Value)] = true
			}
		}
	}
	return needed
}
