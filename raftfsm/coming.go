package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
)

// coming is the state that a group gets when a restore ends. It fills up beside the state that serves, and is in
// its snapshots. See docs/decisions/0047-backups.md.
type coming struct {
	comingHead
	state *state // has records only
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
	return term(termComing, c.Restore, c.Refills, c.state.digest(), 0, 0)
}

// expect returns the state for a restore, or nil if that is over or a later one has begun.
func (s *state) expect(restore uint64) *coming {
	if restore <= s.owned.Split || s.coming != nil && restore < s.coming.Restore {
		return nil
	}
	if s.coming == nil || s.coming.Restore != restore {
		s.coming = &coming{comingHead{Restore: restore}, newState(s.refillSettings())}
	}
	c := s.coming
	c.Refills++
	c.state.time = s.time
	c.state.setSettings(s.refillSettings())
	return c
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
	if c == nil {
		return op.Result{Unmet: true}
	}
	defer c.state.endCommand()
	return o.Adopt.Apply(c.state)
}

func (s *state) Suspend(o op.Suspend) op.Result {
	if s.suspendedFor(o.Restore) {
		return op.Result{} // it comes again
	}
	if o.Blank && s.records() > 0 {
		return op.Result{Unmet: true, Found: true}
	}
	if s.owned.Open != 0 || len(s.txns.locks) > 0 || s.expect(o.Restore) == nil {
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
	next, suspended := s.coming.state, s.suspendedFor(o.Restore)
	s.coming = nil
	if !suspended {
		return
	}
	s.EndSplit(op.EndSplit{Change: o.Restore})
	if o.Done {
		s.successor = s.succeedBy(next, o.FreshIDs)
	}
}

// succeedBy returns the state that goes on with the records of next, and with all else that the group has. No version is given out
// twice.
func (s *state) succeedBy(next *state, freshIDs bool) *state {
	for slot := range uint16(op.Slots) {
		if !s.owned.Gone.has(slot) {
			next.Raise(slot, s.versions[slot])
			if !freshIDs {
				next.RaiseEra(slot, op.EraBits)
			}
		}
	}
	for _, key := range s.keysOfTheGroup() {
		it, _ := s.cache.Get(0, key)
		it.Value = bytes.Clone(it.Value)
		old := next.live(key)
		next.change(stored, &old, it)
	}
	next.sum += s.owned.term()
	next.owned, next.sessions, next.txns = s.owned, s.sessions, s.txns
	next.time, next.before = s.time, s.before
	next.setSettings(s.settings)
	next.partitions.keepTraffic(s.partitions.list)
	next.feed, next.counts = s.feed, s.counts
	if freshIDs {
		next.skipIDs(next.time, next.raiseVersions(next.time))
	}
	return next
}

// keysOfTheGroup returns the keys of the records that each group has, whatever slots it serves.
func (s *state) keysOfTheGroup() (keys [][]byte) {
	for rank, more := uint64(0), true; more; more = rank > 0 {
		rank = s.cache.Walk(0, rank, pieceBytes, func(r lru.Ref) {
			if op.KindOf(r.Key) == op.TermKind {
				keys = append(keys, bytes.Clone(r.Key))
			}
		})
	}
	s.sortWalked(keys)
	return keys
}

// records is how many records of clients there are, with expired ones that were not removed yet.
func (s *state) records() int64 { return int64(s.cache.Len()) - s.attached.records }
