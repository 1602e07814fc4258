package raftfsm

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
	"github.com/ringraft/ringraft/rule"
)

// backupRestore takes a group through the restore of a backup:
//
//	Refill… → Suspend → EndRestore → FSM.endRestore replaces the state
//
// It changes no record of the state that serves.
type backupRestore struct {
	*env
	command *command
	txns    *txns.Table // a group with locked keys is not suspended
	records *records

	staged *stagedRestore // of the newest restore that has not ended, or nil
	ended  *restoreEnd    // nil, except from EndRestore to the end of its entry
	// continued has the first parts of a long record, by slot. It is nil unless this is the state that a restore fills.
	continued map[uint16][][]byte
}

// stagedRestore is the state that a group gets when a restore ends. It fills up beside the state that serves. Without the setting
// Compact, it is in the snapshots of that state. See refills.go, and docs/decisions/0047-backups.md.
type stagedRestore struct {
	stagedHead
	state *state     // has records only; nil if they are only in the log
	log   *refillLog // nil if the restore began without the setting Compact
}

// restoreEnd is a restore whose records take the place of the state after the entry being applied.
type restoreEnd struct {
	*stagedRestore
	freshIDs bool
}

// stagedHead is what a snapshot has of it, in front of the state.
type stagedHead struct {
	Restore uint64 // the id of the restore
	Refills uint64 // how often records have come
}

// term is its part of the digest. c may be nil.
func (c *stagedRestore) term() uint64 {
	if c == nil {
		return 0
	}
	if c.logged() {
		return digest.Term(digest.Staged, c.Restore, c.Refills, 0, uint64(c.log.bytes), 0)
	}
	return digest.Term(digest.Staged, c.Restore, c.Refills, c.state.digest(), 0, 0)
}

// expect returns the state for a restore, or nil if that is over or a later one has begun.
func (br *backupRestore) expect(restore uint64) *stagedRestore {
	if restore <= br.records.owned.Split || br.staged != nil && restore < br.staged.Restore {
		return nil
	}
	if br.staged == nil || br.staged.Restore != restore {
		br.staged = br.newStaged(restore)
	}
	c := br.staged
	c.Refills++
	if !c.logged() {
		c.state.time = br.time
		c.state.records.setSettings(br.refillSettings())
	}
	return c
}

func (br *backupRestore) newStaged(restore uint64) *stagedRestore {
	head := stagedHead{Restore: restore}
	if !br.settings.Compact {
		return &stagedRestore{stagedHead: head, state: newStateIn(br.records.memory, br.slotHash, br.refillSettings())}
	}
	log := br.newRefillLog()
	return &stagedRestore{stagedHead: head, state: log.emptyState(), log: log}
}

// refillSettings are those of the state that a restore fills. Under rules it evicts nothing: collections arrive page by page.
func (br *backupRestore) refillSettings() op.GroupSettings {
	settings := br.settings
	if br.records.partitions.Ruled() {
		settings.Eviction, settings.Rules = op.Eviction(rule.NoEviction), ""
	}
	return settings
}

func (br *backupRestore) Refill(o op.Refill) op.Result {
	c := br.expect(o.Restore)
	switch {
	case c == nil:
		return op.Result{Unmet: true}
	case c.logged():
		return br.logRefill(c, o.Adopt)
	case slices.ContainsFunc(o.Records, isContinued), slices.ContainsFunc(o.Records, needsDictionaries): // no snapshot has these yet
		return op.Fail(op.Invalid("restore", "began before the cluster was upgraded; run it again"))
	}
	return c.state.adopt(o.Adopt)
}

func (br *backupRestore) Suspend(o op.Suspend) op.Result {
	if br.suspendedFor(o.Restore) {
		return op.Result{} // it comes again
	}
	if o.Blank && br.records.numKeys() > 0 {
		return op.Result{Unmet: true, Found: true}
	}
	if br.records.owned.Open != 0 || br.txns.NumLocked() > 0 || br.expect(o.Restore) == nil {
		return op.Result{Unmet: true}
	}
	next := br.records.owned.ownership
	next.Split, next.Since, next.Open = o.Restore, 0, 1
	for i := range next.Gone {
		next.Leaving[i], next.Gone[i] = ^next.Gone[i], ^uint64(0)
	}
	br.records.setOwnership(next)
	br.records.feed.Waits.ChangedAll()
	return op.Result{}
}

// suspendedFor reports whether the group serves nobody because of a restore.
func (br *backupRestore) suspendedFor(restore uint64) bool {
	return br.records.owned.Open != 0 && br.records.owned.Split == restore && br.staged != nil && br.staged.Restore == restore
}

// EndRestore must be the last command of its entry: later ones would change the state that is replaced.
func (br *backupRestore) EndRestore(o op.EndRestore) {
	if br.staged == nil || br.staged.Restore != o.Restore {
		return
	}
	next, suspended := br.staged, br.suspendedFor(o.Restore)
	br.staged = nil
	if !suspended {
		return
	}
	br.records.EndSplit(op.EndSplit{Change: o.Restore})
	if o.Done {
		br.ended = &restoreEnd{next, o.FreshIDs}
	}
}

// succeedBy returns the state that goes on with the records of next, and with all else that the group has. own is the result of
// recordsOfTheGroup. No version is given out twice.
func (s *state) succeedBy(next *state, own []lru.Ref, freshIDs bool) *state {
	for slot := range uint16(op.Slots) {
		if !s.records.owned.Gone.has(slot) {
			next.Raise(slot, s.records.versions[slot])
			if !freshIDs {
				next.RaiseEra(slot, op.EraBits)
			}
		}
	}
	for _, r := range own {
		old := next.records.live(r.Key)
		next.records.change(stored, &old, r.Item)
	}
	next.records.storeRestoredDictionaries()
	next.records.sum += s.records.owned.term()
	next.records.owned, next.sessions, next.txns = s.records.owned, s.sessions, s.txns
	next.time, next.before = s.time, s.before
	next.records.setSettings(s.settings)
	next.records.partitions.KeepTraffic(&s.records.partitions)
	next.records.feed, next.records.counts = s.records.feed, s.records.counts
	next.restore.continued = nil
	if freshIDs {
		next.skipIDs(next.time, next.raiseVersions(next.time))
	}
	return next
}

// recordsOfTheGroup returns copies of the records that each group has, whatever slots it serves. It leaves out those that only describe
// other records.
func (rs *records) recordsOfTheGroup() (records []lru.Ref) {
	var keys [][]byte
	for rank, more := uint64(0), true; more; more = rank > 0 {
		rank = rs.cache.Walk(0, rank, pieceBytes, func(r lru.Ref) {
			ofRecords := string(r.Key) == flushmark.Key || op.IsDictionary(r.Key)
			if op.KindOf(r.Key) == op.TermKind && !ofRecords {
				keys = append(keys, bytes.Clone(r.Key))
			}
		})
	}
	rs.sortWalked(keys)
	for _, key := range keys {
		it, _ := rs.cache.Get(0, key)
		it.Value = bytes.Clone(it.Value)
		records = append(records, lru.Ref{Key: key, Item: it})
	}
	return records
}
