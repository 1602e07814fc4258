package pubsub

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
	// Patience is how long a publisher waits for the other nodes, which answer how many receivers there were. Whoever comes while a node
	// is late does not wait for it.
	Patience = 500 * time.Millisecond
	// deliveryTimeout is how long a call to another node may take. What it carries is lost then.
	deliveryTimeout = 5 * time.Second
	// deliveryBytes is how many bytes of messages a call has, unless there is a single larger one.
	deliveryBytes = 1 << 20
	// maxBacklog is how many bytes may wait for a node. More are lost there.
	maxBacklog = 32 << 20
)

// fanOut carries messages to the other nodes. Each node gets them in their order, and at most once.
type fanOut struct {
	nodes  Peers
	memory *budget.Account
	start  int64    // tells the runs of this node apart
	links  sync.Map // *link by node
}

func newFanOut(nodes Peers, memory *budget.Budget) *fanOut {
	return &fanOut{nodes: nodes, memory: memory.Open(nil), start: time.Now().UnixNano()}
}

// delivery is a call with messages.
type delivery struct {
	Start   int64     `codec:"start"`
	Number  uint64    `codec:"number"` // it grows
	Notices []Message `codec:"notices"`
}

// parcel is messages of one publisher on their way to a node. Its answer is empty if they did not arrive.
type parcel struct {
	notices []Message
	size    int
	answer  chan<- []Answer // has room for it
}

// link is the way to one other node. A single call is under way at a time, and takes what has gathered meanwhile.
type link struct {
	fanOut *fanOut
	node   string
	rounds *tasks.Rounds[parcel]
	size   atomic.Int64 // bytes that wait, or are under way
	since  atomic.Int64 // ns since the Unix epoch: when the call that is under way began; 0: there is none
	number uint64       // of the last call; used only by rounds
}

// Send passes messages to all nodes, and returns their answers together. Nodes that do not answer soon are left out.
func (h *Broker) Send(ctx context.Context, list ...Message) []Answer {
	tallies := make([]Answer, 0, len(list))
	for len(list) > 0 {
		n, size := 1, list[0].size()
		for n < len(list) && size+list[n].size() <= deliveryBytes {
			size += list[n].size()
			n++
		}
		tallies = append(tallies, h.sendSome(ctx, list[:n:n], size)...)
		list = list[n:]
	}
	return tallies
}

func (h *Broker) sendSome(ctx context.Context, list []Message, size int) []Answer {
	tallies := h.Deliver(list)
	others := h.fanOut.nodes.Others()
	answers, waiting := make(chan []Answer, len(others)), 0
	for _, node := range others {
		if h.fanOut.to(node).send(parcel{list, size, answers}) {
			waiting++
		}
	}
	if waiting == 0 {
		return tallies
	}
	late := time.NewTimer(Patience)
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

func (r *fanOut) to(node string) *link {
	if w, known := r.links.Load(node); known {
		return w.(*link)
	}
	w := &link{fanOut: r, node: node}
	w.rounds = tasks.NewRounds(w.carry)
	known, _ := r.links.LoadOrStore(node, w)
	return known.(*link)
}

// send reports whether an answer is worth waiting for.
func (w *link) send(p parcel) bool {
	wait := w.fanOut.nodes.Reachable(w.node) && !w.late()
	if w.size.Add(int64(p.size)) > maxBacklog {
		w.size.Add(-int64(p.size))
		return false
	}
	if !wait {
		p.answer = make(chan []Answer, 1) // its answer must not count as that of another node
	}
	w.fanOut.memory.Add(int64(p.size))
	if !w.rounds.Add(p) {
		w.done(p, nil)
	}
	return wait
}

// late reports whether the node has not answered a call for long.
func (w *link) late() bool {
	since := w.since.Load()
	return since != 0 && time.Now().UnixNano()-since > int64(Patience)
}

func (w *link) done(p parcel, tallies []Answer) {
	w.size.Add(-int64(p.size))
	w.fanOut.memory.Add(-int64(p.size))
	p.answer <- tallies
}

// carry calls the node until it has got all parcels.
func (w *link) carry(ctx context.Context, waiting []parcel) {
	for len(waiting) > 0 {
		n, size := 1, waiting[0].size
		d := delivery{Start: w.fanOut.start, Notices: waiting[0].notices}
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
func (w *link) call(ctx context.Context, d delivery) (tallies []Answer) {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	w.since.Store(time.Now().UnixNano())
	defer w.since.Store(0)
	answer, err := w.fanOut.nodes.Tell(ctx, w.node, op.EncodeDetail(d))
	if err != nil || op.DecodeDetail(answer, &tallies) != nil || len(tallies) != len(d.Notices) {
		return nil
	}
	return tallies
}

// Handle answers a call of another node. One that was overtaken by a later one is too late.
func (h *Broker) Handle(from string, message []byte) ([]byte, error) {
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
	return op.EncodeDetail(h.deliverLocked(d.Notices)), nil
}

// Close ends the calls that are under way.
func (h *Broker) Close() {
	r := h.fanOut
	for _, w := range r.links.Range {
		w.(*link).rounds.Close()
	}
	r.memory.Close()
}

// Peers are the other nodes of the cluster.
type Peers interface {
	Others() []string
	// Reachable reports whether a node has answered recently.
	Reachable(node string) bool
	// Tell sends a message to this package on another node, and returns the answer.
	Tell(ctx context.Context, node string, message []byte) ([]byte, error)
}
