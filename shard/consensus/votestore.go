package consensus

import (
	"bytes"
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// Raft stores a vote in three writes: the new term, the vote's term, and the candidate. voteStore needs one. When Raft enters a term, it
// foresees the vote, and stores both together. That is safe even if Raft then decides otherwise, or the process ends:
//
//   - The term is new, so the replica has not voted in it.
//   - The candidate is the replica itself, or has asked in this term with a log that is not behind. Raft's rules allow that vote.
//   - Nobody learns of the vote before Raft casts it. Until then, Raft may replace it.
//
// See docs/decisions/0013-fast-elections.md.

// Keys of Raft's stable store.
const (
	keyTerm      = "CurrentTerm"
	keyVoteTerm  = "LastVoteTerm"
	keyCandidate = "LastVoteCand"
)

var errVoting = errors.New("the replica is storing a term or a vote")

// voteStore is the stable store that Raft sees.
type voteStore struct {
	store   *storage.Replica
	self    raft.ServerID
	state   func() (role raft.RaftState, end position) // of the replica
	entered func()                                     // is called when a new term is stored
	storing atomic.Bool                                // a write is under way

	// Raft's main loop owns these.
	request  raft.RequestVoteRequest // the last one that it has begun to handle
	foreseen vote                    // is stored, but not cast; without a candidate if there is none
	voteTerm uint64                  // of the vote whose candidate comes next
}

type vote struct {
	term      uint64
	candidate []byte
}

// observe gets events from Raft.
func (s *voteStore) observe(o *raft.Observation) bool {
	if request, ok := o.Data.(raft.RequestVoteRequest); ok {
		s.request = request
	}
	return false // nobody else wants it
}

func (s *voteStore) Get(key []byte) ([]byte, error) { return s.store.Stable.Get(key) }

func (s *voteStore) GetUint64(key []byte) (uint64, error) {
	if string(key) == keyVoteTerm && s.foreseen.candidate != nil {
		return 0, nil // votes of earlier terms do not matter
	}
	return s.store.Stable.GetUint64(key)
}

func (s *voteStore) SetUint64(key []byte, value uint64) error {
	switch string(key) {
	case keyTerm:
		return s.enter(value)
	case keyVoteTerm:
		s.voteTerm = value
		return nil
	}
	return s.store.Stable.SetUint64(key, value)
}

func (s *voteStore) Set(key, value []byte) error {
	if string(key) != keyCandidate {
		return s.store.Stable.Set(key, value)
	}
	foreseen := s.foreseen
	s.foreseen = vote{}
	if foreseen.term == s.voteTerm && bytes.Equal(foreseen.candidate, value) {
		return nil
	}
	return s.write(vote{s.voteTerm, value})
}

// enter stores a term. Raft also sets the term that it has, whenever a candidate hears its leader again.
func (s *voteStore) enter(term uint64) error {
	stored, err := s.store.Stable.GetUint64([]byte(keyTerm))
	if err == nil && stored == term {
		return nil
	}
	next := vote{term: term}
	if err == nil && stored < term {
		next.candidate = s.foresee(term)
	}
	if err := s.write(next); err != nil {
		return err
	}
	s.foreseen = next
	s.entered()
	return nil
}

// foresee returns the candidate that will get the vote in a new term, or nil.
func (s *voteStore) foresee(term uint64) []byte {
	role, end := s.state()
	if role == raft.Candidate { // Raft becomes a follower before it takes the term of another replica
		return []byte(s.self)
	}
	offered := position{s.request.LastLogTerm, s.request.LastLogIndex}
	if s.request.Term == term && offered.compare(end) >= 0 {
		return s.request.Addr
	}
	return nil
}

// write stores the term, and the vote if it has a candidate.
func (s *voteStore) write(v vote) error {
	s.storing.Store(true)
	defer s.storing.Store(false)
	if v.candidate == nil {
		return s.store.Stable.SetUint64([]byte(keyTerm), v.term)
	}
	return s.store.SaveVote(v.term, v.candidate)
}
