package consensus

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// freshness lets any replica answer with a state of limited age. The nodes' clocks need not agree.
// It works like this:
//
//   - It notes its own time.
//   - It asks the leader for the read index, which a majority confirms.
//   - It waits until its state has reached that index.
//
// Then its state is no older than the noted time. That is a proof. A replica that is cut off gets
// no new proof, so its reads fail when the last one is too old for them.
//
// It gets a new proof when a read needs one, or when the last one has reached half of the age that
// a read allows. So frequent reads always find a proof, and without reads nothing is sent.
type freshness struct {
	machine Machine
	log     *slog.Logger
	learn   func(ctx context.Context) (index uint64, err error) // returns the read index; it must be asked for after this call

	proofs
	rounds   *tasks.Rounds[boundedRead]
	renewing atomic.Bool // a proof is being fetched in advance
}

// boundedRead is a read that needs a state with everything that was acknowledged until a duration
// within before it was asked.
type boundedRead struct {
	asked  time.Time
	within time.Duration
	then   func(fresh bool)
}

func newFreshness(m Machine, log *slog.Logger, learn func(context.Context) (uint64, error)) *freshness {
	f := &freshness{machine: m, log: log, learn: learn}
	f.rounds = tasks.NewRounds(f.round)
	return f
}

// Within calls then when it knows whether the state is fresh enough: whether it shows everything
// that was acknowledged until a duration before this call.
func (r *Replica) Within(d time.Duration, then func(fresh bool)) { r.leases.freshness.add(d, then) }

// add calls then when it knows whether the state is fresh enough.
func (f *freshness) add(within time.Duration, then func(fresh bool)) {
	r := boundedRead{time.Now(), within, then}
	if !f.shows(r) {
		f.wait(r)
		return
	}
	if f.last().age(r.asked) > within/2 && f.renewing.CompareAndSwap(false, true) {
		f.wait(boundedRead{r.asked, within / 2, func(bool) { f.renewing.Store(false) }})
	}
	then(true)
}

func (f *freshness) wait(r boundedRead) {
	if !f.rounds.Add(r) {
		r.then(false)
	}
}

// shows reports whether the state is fresh enough for r.
func (f *freshness) shows(r boundedRead) bool {
	p := f.last()
	return p.age(r.asked) <= r.within && f.machine.Applied() >= p.index
}

// round gets a proof for the reads that need a newer one.
func (f *freshness) round(ctx context.Context, waiting []boundedRead) {
	var left []boundedRead
	for _, r := range waiting {
		if f.shows(r) {
			r.then(true)
		} else {
			left = append(left, r)
		}
	}
	if len(left) == 0 {
		return
	}
	if err := f.fetch(ctx); err != nil {
		f.log.Debug("the age of the state is not known", "err", err)
	}
	for _, r := range left {
		r.then(f.shows(r))
	}
}

func (f *freshness) fetch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	p := f.begin()
	var err error
	if p.index, err = f.learn(ctx); err != nil {
		return err
	}
	if err := f.machine.Wait(ctx, p.index); err != nil {
		return err
	}
	f.prove(p)
	return nil
}
