package consensus

import (
	"context"
	"errors"
	"fmt"
)

var errManyReads = errors.New("too many linearizable reads are waiting, or the replica is stopping")

// The leader answers with the latest state. It works in rounds:
//
//   - It notes the commit index.
//   - It asks a majority of voters whether its term is still theirs.
//   - It waits until the state machine has applied the index.
//
// If a newer leader had been elected before the round, a majority would be in a later term, and at
// least one of the voters asked would say so. All reads that arrive during a round share the next
// one.
//
// Raft's own VerifyLeader is not used. It also counts replicas that do not vote, and answers to
// earlier requests.

// ReadIndex calls then when the state shows everything that was acknowledged before this call.
// index is the log index up to which it does. Only the leader can do this. On other replicas the
// error is ErrNotLeader.
func (r *Replica) ReadIndex(then func(index uint64, err error)) { r.leases.readIndex(then) }

func (l *readLeases) readIndex(then func(index uint64, err error)) {
	added := l.rounds.Add(then)
	if !added {
		then(0, errManyReads)
	}
}

// AwaitReadIndex is ReadIndex, but waits for the result, or until ctx ends.
func (r *Replica) AwaitReadIndex(ctx context.Context) (uint64, error) {
	return r.leases.awaitReadIndex(ctx)
}

func (l *readLeases) awaitReadIndex(ctx context.Context) (uint64, error) {
	type outcome struct {
		index uint64
		err   error
	}
	done := make(chan outcome, 1)
	l.readIndex(func(index uint64, err error) { done <- outcome{index, err} })
	select {
	case o := <-done:
		return o.index, o.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// ReadIndexFor is AwaitReadIndex for another node. term is the term of that node's replica. If this
// replica leads in that term, the question itself counts as one more vote. In a group of up to
// three voters that is a majority. The state here may not have applied the index yet.
func (r *Replica) ReadIndexFor(ctx context.Context, node string, term uint64) (uint64, error) {
	return r.leases.readIndexFor(ctx, node, term)
}

func (l *readLeases) readIndexFor(ctx context.Context, node string, term uint64) (uint64, error) {
	ready := l.leadership.readyTerm()
	if ready == 0 {
		return 0, ErrNotLeader
	}
	if term == ready && l.majorityWith(node) {
		l.confirmations.note(ready, l.node) // this replica is the other one of the majority
		if l.leadership.readyTerm() != ready {
			return 0, ErrNotLeader
		}
		return l.committedOnDisk(), nil
	}
	return l.awaitReadIndex(ctx)
}

// leadersIndex returns the group's read index, on whatever node the leader is.
func (l *readLeases) leadersIndex(ctx context.Context) (uint64, error) {
	if leader := l.Leader(); leader != l.node {
		return l.askIndex(ctx, leader)
	}
	return l.awaitReadIndex(ctx)
}

// Visible returns the last index whose entry this leader can have shown to anybody. leads is false at other replicas. Only a lease
// proves that no successor has shown more.
func (r *Replica) Visible() (index uint64, leads bool) {
	term := r.leadership.readyTerm()
	if term == 0 {
		return 0, false
	}
	index = r.committedOnDisk()
	return index, r.leadership.readyTerm() == term
}

// readRound answers the reads that wait.
func (l *readLeases) readRound(ctx context.Context, waiting []func(uint64, error)) {
	fresh := l.freshness.begin()
	lease := l.own.begin()
	index, err := l.learnIndex(ctx)
	if err == nil {
		fresh.index = index
		lease.index = index
		l.freshness.prove(fresh)
		l.own.prove(lease)
	}
	for _, then := range waiting {
		then(index, err)
	}
}

// learnIndex returns an index that was committed when it was called, and that the state has
// reached.
func (l *readLeases) learnIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	term := l.leadership.readyTerm()
	if term == 0 {
		return 0, ErrNotLeader
	}
	index := l.committedOnDisk()
	l.confirmations.noteOwn(term, l.node, 0) // this replica is one of the majority
	if err := l.confirmedBy(ctx, l.voters(), term); err != nil {
		return 0, err
	}
	if l.leadership.readyTerm() != term {
		return 0, ErrNotLeader
	}
	if err := l.machine.Wait(ctx, index); err != nil {
		return 0, fmt.Errorf("the state machine did not reach index %d: %w", index, err)
	}
	return index, nil
}
