package audit

import "sync"

// Two states cannot outvote each other, and a group with cold replicas may have no third. So the follower builds its state again from
// its files. If the two still differ then, the other one is wrong. That needs a snapshot from before the fault, so a replica writes
// one only after comparing digests, unless the other is away. See docs/decisions/0111-cold-replicas.md.

// party is one of two replicas whose states differ.
type party struct {
	leads    bool
	replayed bool // it has built its state again since they last agreed
	doubtful bool // its snapshot may have the fault
}

// tieStep is the next action of a party.
type tieStep int

const (
	tieWait tieStep = iota
	tieReplay
	tieQuarantine
)

// nextTieStep never lets both parties act. The leader decides only if no replay can.
func nextTieStep(mine, other party) tieStep {
	switch {
	case mine.replayed && other.replayed, mine.doubtful && other.doubtful:
		if other.leads && !mine.leads {
			return tieQuarantine
		}
	case mine.replayed:
	case other.replayed:
		return tieQuarantine
	case mine.doubtful:
	case other.doubtful, other.leads && !mine.leads:
		return tieReplay
	}
	return tieWait
}

// Replays has the groups whose replicas on a node are being opened again for that. The zero value works.
type Replays struct{ groups sync.Map }

func (r *Replays) begin(group uint64) { r.groups.Store(group, true) }

// end reports whether the replica that is opened now is a replay.
func (r *Replays) end(group uint64) bool {
	_, begun := r.groups.LoadAndDelete(group)
	return begun
}
