package meta

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// maxEvents is how many events the meta group keeps.
const maxEvents = 1000

// history is what has happened to the cluster. It is part of the meta group's state. One goroutine may change it, any may read
// it.
type history struct {
	events atomic.Pointer[[]placement.Event] // ascending by number; nobody changes an element
}

func (h *history) all() []placement.Event {
	if events := h.events.Load(); events != nil {
		return *events
	}
	return nil
}

// after returns the events with a number above a given one.
func (h *history) after(number uint64) []placement.Event {
	all := h.all()
	i, _ := slices.BinarySearchFunc(all, number+1, func(e placement.Event, n uint64) int { return cmp.Compare(e.Number, n) })
	return all[i:]
}

// add adds events that happened at a time in ms, by the clock of the leader then.
func (h *history) add(events []placement.Event, time int64) {
	all := h.all()
	for _, e := range events {
		e.Number, e.Time = 1, time
		if len(all) > 0 {
			last := all[len(all)-1]
			e.Number, e.Time = last.Number+1, max(time, last.Time)
		}
		if e.Kind == placement.ClockStepped {
			e.Time = time
		}
		all = append(all, e)
	}
	h.set(all[max(len(all)-maxEvents, 0):])
}

// addOnce adds the event of a broken lock, unless it is there: the proposal may come twice.
func (h *history) addOnce(e placement.Event, time int64) {
	if !slices.ContainsFunc(h.all(), func(old placement.Event) bool {
		return old.Kind == e.Kind && old.Lock == e.Lock && old.Token == e.Token
	}) {
		h.add([]placement.Event{e}, time)
	}
}

// repeatedFlush is how long the same flush adds no further event, in ms. Test suites flush before every test.
const repeatedFlush = 60_000

func (h *history) addFlush(f clusterop.BeginFlush, time int64) {
	if !slices.ContainsFunc(h.all(), func(old placement.Event) bool {
		return old.Kind == placement.Flushed && old.Time > time-repeatedFlush && f == clusterop.BeginFlush{Command: old.Value, User: old.User, Client: old.Client}
	}) {
		h.add([]placement.Event{{Kind: placement.Flushed, Value: f.Command, User: f.User, Client: f.Client}}, time)
	}
}

// repeatedHandover is how long a node's handovers for one reason add no further event, in ms. Its groups move one by one.
const repeatedHandover = 30_000

func (h *history) addHandover(handover Handover, time int64) {
	repeats := func(old placement.Event) bool {
		return old.Kind == placement.HandedOver && old.Time > time-repeatedHandover && old.From == handover.From && old.Why == handover.Why
	}
	if !slices.ContainsFunc(h.all(), repeats) {
		change := placement.GroupChange{From: handover.From, To: handover.To, Why: handover.Why}
		h.add([]placement.Event{{Kind: placement.HandedOver, GroupChange: change}}, time)
	}
}

func (h *history) set(events []placement.Event) { h.events.Store(&events) }
