package raftfsm

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/op"
)

// A group has room for op.MaxSessions sessions. Their answers must fit beside the records that are
// never evicted. If one client uses up this room, some of its sessions end early, so that others
// can write. Their owner gets the error "session ended". A write with an unknown outcome then stays
// unknown. No write is applied twice. Sessions of nodes never end early.

const (
	// givenUpTogether is how many sessions end early at a time, because choosing them means looking
	// at all sessions.
	givenUpTogether = op.MaxSessions / 64
	// If sessions have more than 1/crowdedShare of max-bytes, and there is no room for another one,
	// the largest end early, until all together have 1/relaxedShare.
	crowdedShare = 4
	relaxedShare = 8
)

// makeWay ends sessions of the owners that have the most sessions, the least recently used first.
// These owners keep at least half of their sessions.
func (s *state) makeWay() {
	of, most := map[uint64]int{}, 0
	for _, x := range s.sessions.ends {
		if x.owner != op.OwnerNode {
			of[x.owner]++
			most = max(most, of[x.owner])
		}
	}
	theirs := slices.DeleteFunc(slices.Clone(s.sessions.ends), func(x *session) bool {
		return x.owner == op.OwnerNode || 2*of[x.owner] <= most
	})
	slices.SortFunc(theirs, func(a, b *session) int { // by last use
		return cmp.Or(cmp.Compare(a.deadline-a.ttl, b.deadline-b.ttl), cmp.Compare(a.id, b.id))
	})
	for _, x := range theirs[:min(givenUpTogether, (len(theirs)+1)/2)] {
		s.sessions.end(x)
	}
}

// roomFor makes room for grow more bytes of a session that has held bytes already. If sessions use
// too much of the group, the largest ones end early. For a session without an owner no other
// session ends: such sessions come from old logs, which must have the same result as before.
func (s *state) roomFor(owner uint64, held, grow int64) *op.Error {
	if s.settings.Routine && owner == op.OwnerNode { // a node bounds its writes in flight, and acknowledges their answers
		return nil
	}
	err := s.roomToWork(grow)
	if err != nil && owner != 0 && s.sessions.bytes > s.settings.MaxBytes/crowdedShare {
		s.freeAnswers(held)
		err = s.roomToWork(grow)
	}
	return err
}

// freeAnswers ends sessions with more than least bytes, the largest first. If least is the average
// or more, it does nothing: then the session that needs room must acknowledge answers first.
func (s *state) freeAnswers(least int64) {
	if least*int64(s.sessions.len()) >= s.sessions.bytes {
		return
	}
	larger := slices.DeleteFunc(slices.Clone(s.sessions.ends), func(x *session) bool { return x.owner == op.OwnerNode || x.bytes <= least })
	slices.SortFunc(larger, func(a, b *session) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.id, b.id)) })
	for _, x := range larger {
		if s.sessions.bytes <= s.settings.MaxBytes/relaxedShare {
			return
		}
		s.sessions.end(x)
	}
}
