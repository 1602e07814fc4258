package pubsub

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

// This file gives messages to the links of the nodes that have subscribers for them.

// Send passes messages to the nodes that have subscribers for them, and returns their answers together. It keeps the messages' memory.
func (h *Broker) Send(ctx context.Context, list ...Message) []Answer {
	answers := h.Deliver(list)
	h.sendToOthers(ctx, list, answers)
	return answers
}

func (h *Broker) sendToOthers(ctx context.Context, list []Message, answers []Answer) {
	for first := 0; first < len(list); {
		end := first + fitDelivery(list[first:], Message.size)
		h.fanOut(ctx, list[first:end], answers[first:end])
		first = end
	}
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
	var parcels []*parcel
	var whole *budget.Shared
	for _, node := range h.peers.Others() {
		l := h.linkTo(node)
		p := l.directory.route(h.peers.Connection(node), list, answers)
		if p == nil {
			continue
		}
		if len(p.messages) == len(list) && p.size > budget.Step {
			whole = cmp.Or(whole, &budget.Shared{Size: p.size})
			p.shared = whole
		}
		if p.essential || !l.down() {
			l.enqueue(p)
			parcels = append(parcels, p)
		}
	}
	if len(parcels) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
	defer cancel()
	for _, p := range parcels {
		for i, answer := range h.awaitAnswers(ctx, p) {
			answers[p.positions[i]].join(answer)
		}
	}
}

// awaitAnswers returns the node's answers, or else the expected ones.
func (h *Broker) awaitAnswers(ctx context.Context, p *parcel) (answers []Answer) {
	if p.awaited {
		answers = p.link.await(ctx, p)
	}
	if answers == nil {
		answers = p.expected
		p.link.abandon(p)
		h.backlogs.open(p.link)
	}
	return answers
}

func (h *Broker) linkTo(node string) *link {
	if l, known := h.links.Load(node); known {
		return l.(*link)
	}
	l := &link{node: node, peers: h.peers, memory: h.memory, start: time.Now().UnixNano(), retry: tasks.NewSignal()}
	known, _ := h.links.LoadOrStore(node, l)
	return known.(*link)
}

func (h *Broker) allLinks() (links []*link) {
	for _, node := range h.peers.Others() {
		links = append(links, h.linkTo(node))
	}
	return links
}

// Maintain registers at nodes that have connected, and forgets those that have left. Call it about twice a second. It makes no calls
// while nothing changes.
func (h *Broker) Maintain() {
	h.maintainFollower()
	for _, node := range h.backlogs.beat() {
		h.linkTo(node).enqueue(parcelOf(Message{Kind: gapNotice}))
	}
	others := h.peers.Others()
	for _, node := range others {
		h.register(h.linkTo(node), h.directoryBytes/max(len(others), 2))
	}
	for node, l := range h.links.Range {
		if !slices.Contains(others, node.(string)) {
			h.links.Delete(node)
			l.(*link).close()
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.announcers, func(node string, a *announcer) bool {
		return a.failures >= maxFailures && !slices.Contains(others, node)
	})
	h.epochs.expire()
	h.wakeAllLocked()
}

// Close drops the messages that are still queued.
func (h *Broker) Close() {
	for _, l := range h.links.Range {
		l.(*link).close()
	}
	h.memory.Close()
}
