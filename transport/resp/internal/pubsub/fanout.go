package pubsub

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
)

// This file carries messages to the other nodes. Each node gets them in their order, and at most once.

const (
	// deliveryBytes is how many bytes of messages a call has, unless there is a single larger one.
	deliveryBytes = 1 << 20
	// maxBacklog is how many bytes may wait for a node. More are lost there.
	maxBacklog = 32 << 20
	// throttleBacklog is the backlog from which publishers wait even for a slow node, as long as it answers.
	throttleBacklog = 2 << 20
)

// delivery is a call with messages.
type delivery struct {
	Start   int64     `codec:"start"`
	Number  uint64    `codec:"number"` // it grows
	Notices []Message `codec:"notices"`
}

// parcel is messages of one publisher on their way to a node.
type parcel struct {
	link      *link
	messages  []Message
	positions []int    // of each message in the publisher's list
	expected  []Answer // by the directory. They count if the node is slow
	size      int
	awaited   bool // the node may have subscribers for it

	done    chan struct{}
	answers []Answer // set before done is closed; nil if the node did not answer
}

func (p *parcel) add(position int, m Message, expected Answer) {
	p.messages = append(p.messages, m)
	p.positions = append(p.positions, position)
	p.expected = append(p.expected, expected)
	p.size += m.size()
}

// link is the way to one other node. A single call is in flight at a time, and takes the parcels that have gathered meanwhile.
type link struct {
	node      string
	peers     *peers.Set
	memory    *budget.Account
	start     int64
	directory directory
	rounds    *tasks.Rounds[*parcel]
	backlog   atomic.Int64 // bytes that wait, or are in flight
	answered  atomic.Int64 // ns since the Unix epoch: when the node last answered, or the backlog began
	number    uint64       // of the last call; used only by rounds
}

// Send passes messages to the nodes that have subscribers for them, and returns their answers together. It keeps the messages' memory.
func (h *Broker) Send(ctx context.Context, list ...Message) []Answer {
	answers := h.Deliver(list)
	for first := 0; first < len(list); {
		end := first + fitDelivery(list[first:], Message.size)
		h.fanOut(ctx, list[first:end], answers[first:end])
		first = end
	}
	return answers
}

// fitDelivery returns how many of the first items go into one call.
func fitDelivery[T any](items []T, sizeOf func(T) int) int {
	size := 0
	for i, item := range items {
		size += sizeOf(item)
		if i > 0 && size > deliveryBytes {
			return i
		}
	}
	return len(items)
}

// fanOut adds the answers of the other nodes to answers.
func (h *Broker) fanOut(ctx context.Context, list []Message, answers []Answer) {
	var awaited []*parcel
	for _, node := range h.peers.Others() {
		l := h.linkTo(node)
		p := l.directory.route(h.peers.Connection(node), list, answers)
		if p == nil {
			continue
		}
		l.enqueue(p)
		if p.awaited {
			awaited = append(awaited, p)
		}
	}
	if len(awaited) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
	defer cancel()
	for _, p := range awaited {
		for i, answer := range p.link.await(ctx, p) {
			answers[p.positions[i]].join(answer)
		}
	}
}

func (h *Broker) linkTo(node string) *link {
	if l, known := h.links.Load(node); known {
		return l.(*link)
	}
	l := &link{node: node, peers: h.peers, memory: h.memory, start: time.Now().UnixNano()}
	l.rounds = tasks.NewRounds(l.carry)
	known, _ := h.links.LoadOrStore(node, l)
	return known.(*link)
}

func (l *link) enqueue(p *parcel) {
	p.link = l
	backlog := l.backlog.Add(int64(p.size))
	if backlog > maxBacklog {
		l.backlog.Add(-int64(p.size))
		close(p.done)
		return
	}
	if backlog == int64(p.size) && !l.peers.Slow(l.node) {
		l.answered.Store(time.Now().UnixNano())
	}
	l.memory.Add(int64(p.size))
	queued := l.rounds.Add(p)
	if !queued {
		l.finish(p, nil)
	}
}

// await returns the node's answers, or the expected ones if it is slow.
func (l *link) await(ctx context.Context, p *parcel) []Answer {
	arrived := l.peers.Await(ctx, l.node, p.done)
	if arrived {
		return p.answers
	}
	if l.congested() {
		select {
		case <-p.done:
			return p.answers
		case <-ctx.Done():
		}
	}
	return p.expected
}

// congested reports whether publishers outrun a node that still answers. Its subscribers would lose messages unless they wait.
func (l *link) congested() bool {
	return l.backlog.Load() > throttleBacklog && time.Since(time.Unix(0, l.answered.Load())) < peers.MaxWait
}

func (l *link) finish(p *parcel, answers []Answer) {
	l.backlog.Add(-int64(p.size))
	l.memory.Add(-int64(p.size))
	p.answers = answers
	close(p.done)
}

// carry calls the node until it has got all parcels.
func (l *link) carry(ctx context.Context, waiting []*parcel) {
	for len(waiting) > 0 {
		count := fitDelivery(waiting, func(p *parcel) int { return p.size })
		var messages []Message
		for _, p := range waiting[:count] {
			messages = append(messages, p.messages...)
		}
		answers := l.call(ctx, messages)
		for _, p := range waiting[:count] {
			if answers == nil {
				l.finish(p, nil)
				continue
			}
			l.finish(p, answers[:len(p.messages)])
			answers = answers[len(p.messages):]
		}
		waiting = waiting[count:]
	}
}

// call returns nil if the node did not answer. A message may have arrived all the same, so it is not sent again.
func (l *link) call(ctx context.Context, messages []Message) (answers []Answer) {
	l.number++
	encoded, err := l.peers.Tell(ctx, l.node, op.EncodeDetail(delivery{Start: l.start, Number: l.number, Notices: messages}))
	if err != nil {
		return nil
	}
	l.answered.Store(time.Now().UnixNano())
	err = op.DecodeDetail(encoded, &answers)
	if err != nil || len(answers) != len(messages) {
		return nil
	}
	return answers
}

// Handle answers a call of another node.
func (h *Broker) Handle(from string, message []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(message, []byte{registrationMark}):
		return nil, h.handleRegistration(from, message[1:])
	case bytes.HasPrefix(message, []byte{announcementMark}):
		return h.handleAnnouncement(from, message[1:])
	}
	return h.handleDelivery(from, message)
}

// handleDelivery refuses a delivery that a later one has overtaken.
func (h *Broker) handleDelivery(from string, message []byte) ([]byte, error) {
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

// Maintain registers at nodes that have connected, and forgets those that have left. Call it about twice a second. It makes no calls
// while nothing changes.
func (h *Broker) Maintain() {
	others := h.peers.Others()
	for _, node := range others {
		h.register(h.linkTo(node), h.directoryBytes/max(len(others), 2))
	}
	for node, l := range h.links.Range {
		if !slices.Contains(others, node.(string)) {
			h.links.Delete(node)
			l.(*link).rounds.Close()
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.announcers, func(node string, a *announcer) bool {
		return a.failures >= maxFailures && !slices.Contains(others, node)
	})
	h.wakeAllLocked()
}

// Close ends the deliveries that are in flight.
func (h *Broker) Close() {
	for _, l := range h.links.Range {
		l.(*link).rounds.Close()
	}
	h.memory.Close()
}
