package resp

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
)

const (
	// tallyWait is how long a publisher waits for the other nodes, which answer how many receivers there were. Whoever comes while a node
	// is late does not wait for it.
	tallyWait = 500 * time.Millisecond
	// deliveryTimeout is how long a call to another node may take. What it carries is lost then.
	deliveryTimeout = 5 * time.Second
	// deliveryBytes is how many bytes of notices a call has, unless there is a single larger one.
	deliveryBytes = 1 << 20
	// maxBacklog is how many bytes may wait for a node. More are lost there.
	maxBacklog = 32 << 20
)

// relay carries notices to the other nodes. Each node gets them in their order, and at most once.
type relay struct {
	nodes  neighbours
	memory *budget.Account
	start  int64    // tells the runs of this node apart
	wires  sync.Map // *wire by node
}

func newRelay(nodes neighbours, memory *budget.Budget) *relay {
	return &relay{nodes: nodes, memory: memory.Open(nil), start: time.Now().UnixNano()}
}

// delivery is a call with notices.
type delivery struct {
	Start   int64    `codec:"start"`
	Number  uint64   `codec:"number"` // it grows
	Notices []notice `codec:"notices"`
}

// parcel is notices of one publisher on their way to a node. Its answer is empty if they did not arrive.
type parcel struct {
	notices []notice
	size    int
	answer  chan<- []tally // has room for it
}

// wire is the way to one other node. A single call is under way at a time, and takes what has gathered meanwhile.
type wire struct {
	relay  *relay
	node   string
	rounds *tasks.Rounds[parcel]
	size   atomic.Int64 // bytes that wait, or are under way
	since  atomic.Int64 // ns since the Unix epoch: when the call that is under way began; 0: there is none
	number uint64       // of the last call; used only by rounds
}

// tell passes notices to all nodes, and returns their answers together. Nodes that do not answer soon are left out.
func (h *hub) tell(ctx context.Context, list ...notice) []tally {
	tallies := make([]tally, 0, len(list))
	for len(list) > 0 {
		n, size := 1, list[0].size()
		for n < len(list) && size+list[n].size() <= deliveryBytes {
			size += list[n].size()
			n++
		}
		tallies = append(tallies, h.tellSome(ctx, list[:n:n], size)...)
		list = list[n:]
	}
	return tallies
}

func (h *hub) tellSome(ctx context.Context, list []notice, size int) []tally {
	tallies := h.hear(list)
	others := h.relay.nodes.Others()
	answers, waiting := make(chan []tally, len(others)), 0
	for _, node := range others {
		if h.relay.to(node).send(parcel{list, size, answers}) {
			waiting++
		}
	}
	if waiting == 0 {
		return tallies
	}
	late := time.NewTimer(tallyWait)
	defer late.Stop()
	for ; waiting > 0; waiting-- {
		select {
		case answer := <-answers:
			for i := range answer {
				tallies[i].join(answer[i])
			}
		case <-late.C:
			return tallies
		case <-ctx.Done():
			return tallies
		}
	}
	return tallies
}

func (r *relay) to(node string) *wire {
	if w, known := r.wires.Load(node); known {
		return w.(*wire)
	}
	w := &wire{relay: r, node: node}
	w.rounds = tasks.NewRounds(w.carry)
	known, _ := r.wires.LoadOrStore(node, w)
	return known.(*wire)
}

// send reports whether an answer is worth waiting for.
func (w *wire) send(p parcel) bool {
	wait := w.relay.nodes.Reachable(w.node) && !w.late()
	if w.size.Add(int64(p.size)) > maxBacklog {
		w.size.Add(-int64(p.size))
		return false
	}
	if !wait {
		p.answer = make(chan []tally, 1) // its answer must not count as that of another node
	}
	w.relay.memory.Add(int64(p.size))
	if !w.rounds.Add(p) {
		w.done(p, nil)
	}
	return wait
}

// late reports whether the node has not answered a call for long.
func (w *wire) late() bool {
	since := w.since.Load()
	return since != 0 && time.Now().UnixNano()-since > int64(tallyWait)
}

func (w *wire) done(p parcel, tallies []tally) {
	w.size.Add(-int64(p.size))
	w.relay.memory.Add(-int64(p.size))
	p.answer <- tallies
}

// carry calls the node until it has got all parcels.
func (w *wire) carry(ctx context.Context, waiting []parcel) {
	for len(waiting) > 0 {
		n, size := 1, waiting[0].size
		d := delivery{Start: w.relay.start, Notices: waiting[0].notices}
		for ; n < len(waiting) && size+waiting[n].size <= deliveryBytes; n++ {
			size += waiting[n].size
			d.Notices = append(d.Notices, waiting[n].notices...)
		}
		w.number++
		d.Number = w.number
		tallies := w.call(ctx, d)
		for _, p := range waiting[:n] {
			if tallies == nil {
				w.done(p, nil)
				continue
			}
			w.done(p, tallies[:len(p.notices)])
			tallies = tallies[len(p.notices):]
		}
		waiting = waiting[n:]
	}
}

// call returns nil if the node did not answer. A message may have arrived all the same, so it is not sent again.
func (w *wire) call(ctx context.Context, d delivery) (tallies []tally) {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	w.since.Store(time.Now().UnixNano())
	defer w.since.Store(0)
	answer, err := w.relay.nodes.Tell(ctx, w.node, op.EncodeDetail(d))
	if err != nil || op.DecodeDetail(answer, &tallies) != nil || len(tallies) != len(d.Notices) {
		return nil
	}
	return tallies
}

// told answers a call of another node. One that was overtaken by a later one is too late.
func (h *hub) told(from string, message []byte) ([]byte, error) {
	var d delivery
	if err := op.DecodeDetail(message, &d); err != nil {
		return nil, fmt.Errorf("malformed notices: %w", err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := h.heard[from]; last.Start == d.Start && last.Number >= d.Number {
		return nil, fmt.Errorf("notices %d came after %d", d.Number, last.Number)
	}
	h.heard[from] = delivery{Start: d.Start, Number: d.Number}
	return op.EncodeDetail(h.hearLocked(d.Notices)), nil
}

// close ends the calls that are under way.
func (r *relay) close() {
	for _, w := range r.wires.Range {
		w.(*wire).rounds.Close()
	}
	r.memory.Close()
}
