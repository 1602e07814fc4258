package roster

import (
	"context"
	"slices"
	"time"
)

// Figures change with each write, so leaders send them only to nodes whose clients have asked for some lately.

const (
	// interestTime is how long a node listens after the last question. Monitoring asks more often.
	interestTime = 10 * time.Minute
	// patience is how long questions wait for the first figures.
	patience = 250 * time.Millisecond
	// maxUpdates is how many listeners get new figures in one round. More of them take turns.
	maxUpdates = 12
)

// interest is a period in which the node listens. The roster's lock guards it.
type interest struct {
	begun, renewed time.Time
	arrival        chan struct{} // closed by the next card, or nil
}

func (in *interest) lasts() bool { return time.Since(in.renewed) < interestTime }

func (in *interest) wake() {
	if in.arrival != nil {
		close(in.arrival)
		in.arrival = nil
	}
}

func (p *peer) listens() bool { return p.isUp() && p.card.Listens }

func (r *Roster) hasListeners() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.peers {
		if p.listens() {
			return true
		}
	}
	return false
}

// Figures returns those of groups that other nodes lead. They are about one round old. A group without a reachable leader has none.
func (r *Roster) Figures(ctx context.Context, groups []uint64) map[uint64]Figures {
	ctx, cancel := context.WithDeadline(ctx, r.listen().Add(patience))
	defer cancel()
	for {
		found, arrival := r.knownFigures(groups)
		if len(found) == len(groups) {
			return found
		}
		select {
		case <-arrival:
		case <-ctx.Done():
			return found
		}
	}
}

// listen renews the interest, and returns when it began.
func (r *Roster) listen() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.interest.lasts() {
		r.interest.begun = time.Now()
		r.Notify()
	}
	r.interest.renewed = time.Now()
	return r.interest.begun
}

func (r *Roster) knownFigures(groups []uint64) (found map[uint64]Figures, arrival <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found = map[uint64]Figures{}
	for _, group := range groups {
		leader := r.peers[r.View().Leader(group)]
		if leader == nil || leader.card == nil {
			continue
		}
		i := slices.IndexFunc(leader.card.Figures, func(f Figures) bool { return f.Progress.Group == group })
		if i >= 0 {
			found[group] = leader.card.Figures[i]
		}
	}
	if r.interest.arrival == nil {
		r.interest.arrival = make(chan struct{})
	}
	return found, r.interest.arrival
}
