package raftfsm

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/rule"
)

// coming is the state that a group gets when a restore ends. It fills up beside the state that serves. Without the setting
// Compact, it is in the snapshots of that state. See refills.go, and docs/decisions/0047-backups.md.
type coming struct {
	comingHead
	state *state     // has records only; nil if they are only in the log
	log   *refillLog // nil if the restore began without the setting Compact
}

// restoreEnd is a restore whose records take the place of the state after the entry being applied.
type restoreEnd struct {
	*coming
	freshIDs bool
}

// comingHead is what a snapshot has of it, in front of the state.
type comingHead struct {
	Restore uint64 // the id of the restore
	Refills uint64 // how often records have come
}

// term is its part of the digest. c may be nil.
func (c *coming) term() uint64 {
	if c == nil {
		return 0
	}
	if c.logged() {
		return digest.Term(digest.Coming, c.Restore, c.Refills, 0, uint64(c.log.bytes), 0)
	}
	return digest.Term(digest.Coming, c.Restore, c.Refills, c.state.digest(), 0, 0)
}

// expect returns the state for a restore, or nil if that is over or a later one has begun.
func (s *state) expect(restore uint64) *coming {
	if restore <= s.owned.Split || s.coming != nil && restore < s.coming.Restore {
		return nil
	}
	if s.coming == nil || s.coming.Restore != restore {
		s.coming = s.newComing(restore)
	}
	c := s.coming
	c.Refills++
	if !c.logged() {
		c.state.time = s.time
		c.state.setSettings(s.refillSettings())
	}
	return c
}

func (s *state) newComing(restore uint64) *coming {
	head := comingHead{Restore: restore}
	if !s.settings.Compact {
		return &coming{comingHead: head, state: newStateIn(s.memory, s.slotHash, s.refillSettings())}
	}
	log := s.newRefillLog()
	return &coming{comingHead: head, state: log.emptyState(), log: log}
}

// refillSettings are those of the state that a restore fills. Under rules it evicts nothing: collections arrive page by page.
func (s *state) refillSettings() op.GroupSettings {
	settings := s.settings
	if s.partitions.ruled {
		settings.Eviction, settings.Rules = op.Eviction(rule.NoEviction), ""
	}
	return settings
}

func (s *state) Refill(o op.Refill) op.Result {
	c := s.expect(o.Restore)
	switch {
	case c == nil:
		return op.Result{Unmet: true}
	case c.logged():
		return s.logRefill(c, o.Adopt)
	case slices.ContainsFunc(o.Records, isContinued): // no snapshot has the parts
		return op.Fail(op.Invalid("restore", "began before the cluster was upgraded; run it again"))
	}
	return c.state.adopt(o.Adopt)
}

func (s *state) Suspend(o op.Suspend) op.Result {
	if s.suspendedFor(o.Restore) {
		return op.Result{} // it comes again
	}
	if o.Blank && s.records() > 0 {
		return op.Result{Unmet: true, Found: true}
	}
	if s.owned.Open != 0 || s.txns.NumLocked() > 0 || s.expect(o.Restore) == nil {
		return op.Result{Unmet: true}
	}
	next := s.owned.ownership
	next.Split, next.Since, next.Open = o.Restore, 0, 1
	for i := range next.Gone {
		next.Leaving[i], next.Gone[i] = ^next.Gone[i], ^uint64(0)
	}
	s.own(next)
	s.feed.waits.changedAll()
	return op.Result{}
}

// suspendedFor reports whether the group serves nobody because of a restore.
func (s *state) suspendedFor(restore uint64) bool {
	return s.owned.Open != 0 && s.owned.Split == restore && s.coming != nil && s.coming.Restore == restore
}

// EndRestore must be the last command of its entry: later ones would change the state that is replaced.
func (s *state) EndRestore(o op.EndRestore) {
	if s.coming == nil || s.coming.Restore != o.Restore {
		return
	}
	next, suspended := s.coming, s.suspendedFor(o.Restore)
	s.coming = nil
	if !suspended {
		return
	}
	s.EndSplit(op.EndSplit{Change: o.Restore})
	if o.Done {
		s.restored = &restoreEnd{next, o.FreshIDs}
	}
}

// succeedBy returns the state that goes on with the records of next, and with all else that the group has. own is the result of
// recordsOfTheGroup. No version is given out twice.
func (s *state) succeedBy(next *state, own []lru.Ref, freshIDs bool) *state {
	for slot := range uint16(op.Slots) {
		if !s.owned.Gone.has(slot) {
			next.Raise(slot, s.versions[slot])
			if !freshIDs {
				next.RaiseEra(slot, op.EraBits)
			}
		}
	}
	for _, r := range own {
		old := next.live(r.Key)
		next.change(stored, &old, r.Item)
	}
	next.sum += s.owned.term()
	next.owned, next.sessions, next.txns = s.owned, s.sessions, s.txns
	next.time, next.before = s.time, s.before
	next.setSettings(s.settings)
	next.partitions.keepTraffic(s.partitions.list)
	next.feed, next.counts = s.feed, s.counts
	next.continued = nil
	if freshIDs {
		next.skipIDs(next.time, next.raiseVersions(next.time))
	}
	return next
}

// recordsOfTheGroup returns copies of the records that each group has, whatever slots it serves.
func (s *state) recordsOfTheGroup() (records []lru.Ref) {
	var keys [][]byte
	for rank, more := uint64(0), true; more; more = rank > 0 {
		rank = s.cache.Walk(0, rank, pieceBytes, func(r lru.Ref) {
			if op.KindOf(r.Key) == op.TermKind && string(r.Key) != flushKey { // its stamps are those of this cache
				keys = append(keys, bytes.Clone(r.Key))
			}
		})
	}
	s.sortWalked(keys)
	for _, key := range keys {
		it, _ := s.cache.Get(0, key)
		it.Value = bytes.Clone(it.Value)
		records = append(records, lru.Ref{Key: key, Item: it})
	}
	return records
}

// records is how many records of clients there are, with expired ones that were not removed yet.
func (s *state) records() int64 {
	total, _ := s.countKeys()
	return total.Keys
}
