package state

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/rule"
)

// Restore takes a group through the restore of a backup:
//
//	Refill… → Suspend → EndRestore → Ended → Successor
//
// It changes no record of the state that serves. See docs/decisions/0047-backups.md.
type Restore struct {
	core
	state *State

	staged *stagedRestore // of the newest restore that has not ended, or nil
	ended  *Ended         // nil, except from EndRestore to the end of its entry
	// continued has the first parts of a long record, by slot. It is nil unless this is the state that a restore fills.
	continued map[uint16][][]byte
}

// stagedRestore is the state that a group gets when a restore ends. It fills up beside the state that serves. Without the setting
// Compact, it is in the snapshots of that state.
type stagedRestore struct {
	RestoreHead
	state *State     // has records only; nil if they are only in the log
	log   *refillLog // nil if the restore began without the setting Compact
}

// RestoreHead is what a snapshot has of a restore, in front of its records.
type RestoreHead struct {
	Restore uint64 // the id of the restore
	Refills uint64 // how often records have come
}

// Staged returns the restore that has not ended, and the state with its records. That is nil without a restore, or if they are only in the log.
func (br *Restore) Staged() (RestoreHead, *State) {
	if br.staged == nil {
		return RestoreHead{}, nil
	}
	return br.staged.RestoreHead, br.staged.state
}

// Resume goes on with a restore from a snapshot.
func (br *Restore) Resume(head RestoreHead, staged *State) {
	br.staged = &stagedRestore{RestoreHead: head, state: staged}
}

// Term is the part of the digest for the records that a restore is bringing.
func (br *Restore) Term() uint64 {
	c := br.staged
	switch {
	case c == nil:
		return 0
	case c.logged():
		return digest.Term(digest.Staged, c.Restore, c.Refills, 0, uint64(c.log.bytes), 0)
	}
	return digest.Term(digest.Staged, c.Restore, c.Refills, c.state.Digest(), 0, 0)
}

// expect returns the state for a restore, or nil if that is over or a later one has begun.
func (br *Restore) expect(restore uint64) *stagedRestore {
	if restore <= br.records.Owned().Split || br.staged != nil && restore < br.staged.Restore {
		return nil
	}
	if br.staged == nil || br.staged.Restore != restore {
		br.staged = br.newStaged(restore)
	}
	c := br.staged
	c.Refills++
	if !c.logged() {
		c.state.records.Clock().Set(br.records.Now())
		c.state.records.SetSettings(br.refillSettings())
	}
	return c
}

func (br *Restore) newStaged(restore uint64) *stagedRestore {
	head := RestoreHead{Restore: restore}
	if !br.records.Settings().Compact {
		return &stagedRestore{RestoreHead: head, state: New(records.Sibling(br.records, br.refillSettings()))}
	}
	log := br.newRefillLog()
	return &stagedRestore{RestoreHead: head, state: log.emptyState(), log: log}
}

// refillSettings are those of the state that a restore fills. Under rules it evicts nothing: collections arrive page by page.
func (br *Restore) refillSettings() op.GroupSettings {
	settings := *br.records.Settings()
	if br.records.Partitions().Ruled() {
		settings.Eviction, settings.Rules = op.Eviction(rule.NoEviction), ""
	}
	return settings
}

func (br *Restore) Refill(o groupop.Refill) op.Result {
	c := br.expect(o.Restore)
	switch {
	case c == nil:
		return op.Result{Unmet: true}
	case c.logged():
		return br.logRefill(c, o.Adopt)
	case slices.ContainsFunc(o.Records, isContinued), slices.ContainsFunc(o.Records, needsDictionaries): // no snapshot has these yet
		return op.Fail(op.Invalid("restore", "began before the cluster was upgraded; run it again"))
	}
	return adopt(c.state, o.Adopt)
}

func (br *Restore) Suspend(o groupop.Suspend) op.Result {
	if br.suspendedFor(o.Restore) {
		return op.Result{} // it comes again
	}
	if o.Blank && br.records.Keys().Total() > 0 {
		return op.Result{Unmet: true, Found: true}
	}
	if br.records.Owned().Open != 0 || br.txns.NumLocked() > 0 || br.expect(o.Restore) == nil {
		return op.Result{Unmet: true}
	}
	br.records.SetOwned(br.records.Owned().Suspended(o.Restore))
	br.records.Observers().Feed().Waits.ChangedAll()
	return op.Result{}
}

// suspendedFor reports whether the group serves nobody because of a restore.
func (br *Restore) suspendedFor(restore uint64) bool {
	return br.records.Owned().Open != 0 && br.records.Owned().Split == restore && br.staged != nil && br.staged.Restore == restore
}

// EndRestore must be the last command of its entry: later ones would change the state that is replaced.
func (br *Restore) EndRestore(o groupop.EndRestore) {
	if br.staged == nil || br.staged.Restore != o.Restore {
		return
	}
	next, suspended := br.staged, br.suspendedFor(o.Restore)
	br.staged = nil
	if !suspended {
		return
	}
	br.state.EndSplit(groupop.EndSplit{Change: o.Restore})
	if o.Done {
		br.ended = &Ended{old: br.state, staged: next, freshIDs: o.FreshIDs}
	}
}

// Ended is a restore whose records take the place of the state.
type Ended struct {
	old      *State
	own      []lru.Ref // the records of the group itself
	staged   *stagedRestore
	freshIDs bool
}

// Ended returns the restore that the entry has ended, or nil. The old state may be unloaded after this call.
func (br *Restore) Ended() *Ended {
	if br.ended != nil {
		br.ended.own = records.GroupRecords(br.records)
	}
	return br.ended
}

// Successor returns the state that goes on with the records of the restore, and with all else that the group has. They must be in memory.
// No version is given out twice. index is that of the entry.
func (e *Ended) Successor(index uint64) *State {
	old := e.old
	next := e.staged.state
	for slot := range uint16(op.Slots) {
		if !old.records.Owned().Gone.Has(slot) {
			next.Raise(slot, old.LastVersion(slot))
			if !e.freshIDs {
				next.RaiseEra(slot, groupop.EraBits)
			}
		}
	}
	records.Succeed(next.records, old.records, e.own)
	*next.sessions = *old.sessions
	*next.txns = *old.txns
	next.entry.before = old.entry.before
	next.restore.continued = nil
	if e.freshIDs {
		skipIDs(next, next.Now())
	}
	next.records.Observers().Changes().NoteAll(index)
	return next
}
