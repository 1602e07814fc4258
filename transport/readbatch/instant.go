package readbatch

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
)

// Each node reads its keys at another time. This file proves, without clocks, that each atomic command had its results at one instant, and
// that these instants are in the order of the commands.
//
// The client remembers the applied index in each group's last answer. A remote key is quiet if it has not changed since that index. Then
// it had its result from before the batch began until its node read it. A node is busy if one of its keys is not quiet.
//
// The first commands need no proof: those without a busy key have the instants of the local keys. The next ones need none while all their
// keys are at one node, which reads them later, and in order. For the rest:
//
//   - No other node is busy: the instants are those of this node, if a second round finds the keys of all others unchanged.
//   - Several nodes are busy: the instant lies between the rounds, if the second one finds all keys unchanged.

// planValidation chooses the keys of the second round, and reports whether there are any.
func (b *Batch) planValidation() (needed bool) {
	for i := range b.commands {
		b.ask(&b.commands[i], false)
	}
	unproven, busy, several := b.findUnproven()
	b.client.noteApplied(b.reads)
	for i := range unproven {
		c := &unproven[i]
		if !c.needsInstant() {
			continue
		}
		reads := b.readsOf(c)
		for k := range reads {
			r := &reads[k]
			r.asked = several || b.linkOf(r) != busy
			needed = needed || r.asked
		}
	}
	return needed
}

func (c *command) needsInstant() bool { return c.flags&withStability != 0 && c.outcome == Answered }

// findUnproven returns the commands from the first one that needs the second round, and the busy node unless there are several.
func (b *Batch) findUnproven() (unproven []command, busy *link, several bool) {
	for i := range b.commands {
		c := &b.commands[i]
		if !c.needsInstant() {
			continue
		}
		reads := b.readsOf(c)
		for k := range reads {
			if b.isBusy(&reads[k]) {
				several = several || busy != nil && busy != b.linkOf(&reads[k])
				busy = cmp.Or(busy, b.linkOf(&reads[k]))
			}
		}
		if unproven == nil && busy != nil && !b.allAt(reads, busy) {
			unproven = b.commands[i:]
		}
	}
	return unproven, busy, several
}

func (b *Batch) isBusy(r *Read) bool {
	route := &b.routes[r.route]
	return route.link != nil && !unchangedSince(r.stability, route.applied)
}

func (b *Batch) allAt(reads []Read, l *link) bool {
	for i := range reads {
		if b.linkOf(&reads[i]) != l {
			return false
		}
	}
	return true
}

// validate takes the next answer of the second round. A command with one key needs no proof at the front of a later batch.
func (r *Read) validate(c *command, answer *decoder) Outcome {
	var result op.Result
	var later op.Stability
	outcome := answer.result(&result, &later)
	switch {
	case outcome != Answered || unchangedSince(later, r.stability.Last):
		return outcome
	case c.end-c.first == 1:
		return Postponed
	}
	return Declined
}

func unchangedSince(s op.Stability, index uint64) bool { return s.First <= min(s.Last, index) }
