package consensus

import (
	"bytes"
	"errors"
	"runtime"
	"sync/atomic"
	"time"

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
// Raft panics if it cannot store a term. But a full disk refuses even that write if its file system copies on write. So voteStore tries
// again until the disk works, or the replica is closed. Raft waits meanwhile, and neither votes nor follows.
//
// See docs/decisions/0013-fast-elections.md.

// Keys of Raft's stable store.
const (
	keyTerm      = "CurrentTerm"
	keyVoteTerm  = "LastVoteTerm"
	keyCandidate = "LastVoteCand"
)

// voteRetryPause is the time between two attempts to store a term or a vote.
const voteRetryPause = 250 * time.Millisecond

var errVoting = errors.New("the replica is storing a term or a vote")

// voteStore is the stable store that Raft sees.
type voteStore struct {
	store   *storage.Replica
	self    raft.ServerID
	state   func() (role raft.RaftState, end position) // of the replica
	entered func()                                     // is called when a new term is stored
	closed  <-chan struct{}                            // ends the attempts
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
		s.enter(value)
		return nil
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
	s.write(vote{s.voteTerm, value})
	return nil
}

// enter stores a term. Raft also sets the term that it has, at its start and whenever a candidate hears its leader again.
func (s *voteStore) enter(term uint64) {
	stored, err := storedTerm(s.store)
	if err == nil && stored == term {
		return
	}
	next := vote{term: term}
	if err == nil && stored < term {
		next.candidate = s.foresee(term)
	}
	s.write(next)
	s.foreseen = next
	s.entered()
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

// write returns only once the vote is on disk, since Raft acts on it afterwards. If the replica is closed first, it ends Raft's main loop.
// The store logs the errors, and the replica's status shows them.
func (s *voteStore) write(v vote) {
	s.storing.Store(true)
	defer s.storing.Store(false)
	for {
		err := s.tryWrite(v)
		if err == nil {
			return
		}
		select {
		case <-s.closed:
			runtime.Goexit()
		case <-time.After(voteRetryPause):
		}
	}
}

// tryWrite stores the term, and the vote if it has a candidate.
func (s *voteStore) tryWrite(v vote) error {
	if v.candidate == nil {
		return s.store.Stable.SetUint64([]byte(keyTerm), v.term)
	}
	return s.store.SaveVote(v.term, v.candidate)
}
