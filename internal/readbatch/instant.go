package readbatch

import "github.com/ringraft/ringraft/op"

// Each node reads its keys of a command at another time. This file proves that all keys had their results at one instant, without clocks.
//
// The client remembers the applied index in each group's last answer. A remote key is quiet if it has not changed since that index. Then
// it had its result from before the batch began until its node read it. A node is busy if one of its keys is not quiet.
//
//   - No node is busy: the instant is that of the local keys.
//   - One node is busy: the instant is that of this node, if a second round finds the keys of all others unchanged.
//   - Several nodes are busy: the instant lies between the rounds, if the second one finds all keys unchanged.

// planValidation chooses the keys of the second round, and reports whether there are any.
func (b *Batch) planValidation() (needed bool) {
	for i := range b.commands {
		c := &b.commands[i]
		b.ask(c, false)
		if c.flags&withStability == 0 || c.outcome != Answered {
			continue
		}
		reads := b.readsOf(c)
		b.client.noteApplied(reads)
		busy, several := b.findBusyNode(reads)
		if busy == nil {
			continue
		}
		for k := range reads {
			r := &reads[k]
			r.asked = several || b.linkOf(r) != busy
			needed = needed || r.asked
		}
	}
	return needed
}

func (b *Batch) findBusyNode(reads []Read) (busy *link, several bool) {
	for i := range reads {
		route := &b.routes[reads[i].route]
		if route.link == nil || unchangedSince(reads[i].stability, route.applied) {
			continue
		}
		if busy != nil && busy != route.link {
			return busy, true
		}
		busy = route.link
	}
	return busy, false
}

// validate takes the next answer of the second round.
func (r *Read) validate(answer *decoder) Outcome {
	var result op.Result
	var later op.Stability
	outcome := answer.result(&result, &later)
	if outcome == Answered && !unchangedSince(later, r.stability.Last) {
		return Declined
	}
	return outcome
}

func unchangedSince(s op.Stability, index uint64) bool { return s.First <= min(s.Last, index) }
