package exec

import (
	"context"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// A run that has written nothing needs no commit if this node can prove that its reads show the latest state at one instant.
//
// Until its first write, a run notes the stamp of each key before it reads the key. A stamp exists only under a lease, and grows with each
// write that the node receives. So if the stamps are the same after the run, all records were current together.

// stamp returns the stamp of a key, or 0 if the replica here may be behind.
func (s *source) stamp(key []byte) uint64 {
	s.oneKey[0] = key
	return s.cfg.Replicas.Stamp(s.oneKey[:])
}

// validateLocally reports whether the jobs may be answered without a commit.
func (b *batch) validateLocally(t *Tx, jobs []*Job) bool {
	if !t.proposal.onlyRead() || t.source.lock != nil {
		return false
	}
	p := &t.proposal
	switch size := p.keysRead(); {
	case size == 0:
		return true
	case t.source.due != 0: // it has read a state that is yet to come
		return false
	case size == 1 && t.source.fresh && !p.watchesAbsentKey():
		return true
	case t.source.stale: // reads at level Local promise no instant
		return true
	case slices.ContainsFunc(jobs, (*Job).avoidsLeases):
		return false
	}
	unchanged := p.stampsHold() || p.readAgain(b.ctx)
	return unchanged && p.firstDeadline() > t.source.latest
}

func (j *Job) avoidsLeases() bool { return j.Level == op.Linearizable }

// onlyRead reports whether the commit would have nothing but compares.
func (p *proposal) onlyRead() bool {
	t := p.tx
	changes := func(e *entry) bool { return e.written || e.events != nil || e.endsLease() }
	return len(t.writeSet.attachments())+len(t.forwarding.storedReceipts()) == 0 && !slices.ContainsFunc(t.entries, changes)
}

// watchesAbsentKey reports whether the run relies on [Tx.RequireUnwritten]. The replica here has vouched for that key, so it must be current.
func (p *proposal) watchesAbsentKey() bool {
	return slices.ContainsFunc(p.tx.entries, func(e *entry) bool { return e.slotVersion != 0 })
}

// keysRead returns how many keys were read.
func (p *proposal) keysRead() (n int) {
	for _, e := range p.tx.entries {
		if e.read {
			n++
		}
	}
	return n
}

// stampsHold reports whether the node has received no write of a key since the run has read it.
func (p *proposal) stampsHold() bool {
	for _, e := range p.tx.entries {
		if e.read && (e.stamp == 0 || e.stamp != p.tx.source.stamp(e.key)) {
			return false
		}
	}
	return true
}

// readAgain reports whether the records are current although their stamps do not show it. The lease may have begun during the run, and
// keys share their stamps with others.
func (p *proposal) readAgain(ctx context.Context) bool {
	s := p.tx.source
	for _, e := range p.tx.entries {
		if !e.read {
			continue
		}
		stamp := s.stamp(e.key)
		if stamp == 0 {
			return false
		}
		if stamp == e.stamp {
			continue
		}
		if e.slotVersion != 0 { // a watched key that is absent again may have existed meanwhile
			return false
		}
		found := s.view(ctx, wanted{key: e.key, extent: noValue}, 0)
		if !found || s.found.Version != e.stored.Version || s.found.leased && e.requiresNoLease() {
			return false
		}
		e.stamp = stamp
		s.latest = max(s.latest, s.found.now)
	}
	return p.stampsHold()
}

// firstDeadline returns when the first of the records expires that the run has read, in group time.
func (p *proposal) firstDeadline() int64 {
	first := int64(math.MaxInt64)
	for _, e := range p.tx.entries {
		if e.stored.Deadline != 0 {
			first = min(first, e.stored.Deadline+e.shift)
		}
	}
	return first
}

// noteViewed makes the later reads of the jobs' clients at level Session show at least what the run has read from memory.
func (s *source) noteViewed(jobs []*Job) {
	for _, group := range s.viewed {
		index := s.cfg.Replicas.Applied(group)
		for _, j := range jobs {
			j.Seen.Note(group, index)
		}
	}
}
