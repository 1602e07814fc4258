package pubsub

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

// This file announces the topics of this node to the nodes that have registered for them. directory.go is the receiving side.

// The first bytes of messages about topics. A delivery begins with neither.
const (
	registrationMark = 'r'
	announcementMark = 'a'
)

// maxFailures is how many announcements to a node may fail in a row before subscribers stop waiting for it.
const maxFailures = 3

var retryPauses = backoff.Backoff{Min: 2 * time.Millisecond, Max: 200 * time.Millisecond}

// registration asks a node to announce its topics from now on.
type registration struct {
	Start  int64  `codec:"start"`  // tells the runs of the sender apart
	Number uint64 `codec:"number"` // grows within a run
	Room   int    `codec:"room"`   // for the topics, see topicName.cost
}

// announcement updates a directory. The answer is a receipt.
type announcement struct {
	Registration registration `codec:"registration"`
	Number       uint64       `codec:"number"` // grows within a registration
	Topics       []topicCount `codec:"topics,omitempty"`
	Complete     bool         `codec:"complete,omitempty"`   // there are no other topics
	Overflow     bool         `codec:"overflow,omitempty"`   // the topics do not fit into the room
	Unfiltered   bool         `codec:"unfiltered,omitempty"` // subscribers do not wait for the receiver, so it must send all messages
	WantsReceipt bool         `codec:"receipt,omitempty"`    // always true. Without it, release 1.5.0 sends none
}

// receipt answers an announcement.
type receipt struct {
	Outdated      bool          `codec:"outdated"` // the registration
	SinceFiltered time.Duration `codec:"filtered"` // since the directory last kept a message from the announcing node
}

type topicCount struct {
	Kind        TopicKind `codec:"k,omitempty"`
	Name        []byte    `codec:"n"`
	Subscribers int64     `codec:"s,omitempty"`
}

type topicName struct {
	kind TopicKind
	name string
}

// cost returns the bytes that a topic takes in a directory, at a node of any release. A compiled pattern has a row for each byte.
func (t topicName) cost() int {
	const entry = 64
	if t.kind == PatternTopic {
		return entry + len(t.name) + 258*(24+8*(len(t.name)/64+1))
	}
	return entry + len(t.name)
}

// announcer keeps the directory at one other node up to date. The broker's lock guards it.
type announcer struct {
	node         string
	registration registration

	changed     map[topicName]struct{} // since the last announcement
	changedCost int                    // at most the room
	resend      bool                   // the next announcement must be complete

	last     announcement    // without its topics
	running  bool            // a goroutine sends
	failures int             // in a row
	inFlight []chan struct{} // closed when the last announcement has arrived
	next     chan struct{}   // the same for the next one; nil if nobody waits

	// Subscriptions since unannounced were confirmed before the node knew them. It is zero if there are none.
	unannounced time.Time
	announcedBy uint64 // the number of the first announcement that has all of them
}

func (h *Broker) handleRegistration(from string, message []byte) error {
	var r registration
	if err := op.DecodeDetail(message, &r); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	a := h.announcers[from]
	if a == nil {
		a = &announcer{node: from}
		h.announcers[from] = a
	}
	if a.registration.Start == r.Start && a.registration.Number > r.Number {
		return nil // it was overtaken
	}
	a.registration = r
	a.resendAll()
	h.wakeLocked(a)
	return nil
}

func (a *announcer) resendAll() {
	a.resend = true
	a.changed = nil
	a.changedCost = 0
}

// noteChangeLocked notes that a topic has another number of subscribers.
func (h *Broker) noteChangeLocked(t topicName) {
	for _, a := range h.announcers {
		a.noteChange(t, h.topicsCost)
	}
}

func (a *announcer) noteChange(t topicName, topicsCost int) {
	_, noted := a.changed[t]
	switch {
	case noted || a.resend:
	case a.last.Overflow:
		a.resend = topicsCost <= a.registration.Room/2
	case max(topicsCost, a.changedCost+t.cost()) > a.registration.Room:
		a.resendAll()
	default:
		if a.changed == nil {
			a.changed = map[topicName]struct{}{}
		}
		a.changed[t] = struct{}{}
		a.changedCost += t.cost()
	}
}

// Announce returns when all prepared subscriptions can be confirmed: this node follows the logs, and the other nodes know of them, except
// for slow nodes.
func (h *Broker) Announce(ctx context.Context) {
	arrivals := h.startAnnouncements()
	f := h.followLog()
	if f != nil {
		f.feeds() // they start during the round trip
	}
	limited, cancel := context.WithTimeout(ctx, peers.MaxWait)
	defer cancel()
	for node, arrived := range arrivals {
		inTime := h.peers.Await(limited, node, arrived)
		if !inTime {
			h.noteLate(node)
		}
	}
	if f != nil {
		f.reachPresent(ctx)
	}
}

func (h *Broker) noteLate(node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if a := h.announcers[node]; a != nil && a.running {
		a.noteUnannounced()
	}
}

// noteUnannounced notes that subscriptions are confirmed without the node.
func (a *announcer) noteUnannounced() {
	if a.unannounced.IsZero() {
		a.unannounced = time.Now()
	}
	a.announcedBy = a.last.Number
	if a.resend || len(a.changed) > 0 {
		a.announcedBy++
	}
}

// startAnnouncements returns a channel for each node that is not up to date. It is closed when the node is.
func (h *Broker) startAnnouncements() map[string]chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	arrivals := map[string]chan struct{}{}
	for node, a := range h.announcers {
		h.wakeLocked(a)
		if a.failures >= maxFailures {
			a.noteUnannounced()
			continue
		}
		if !a.running {
			continue
		}
		if a.next == nil {
			a.next = make(chan struct{})
		}
		arrivals[node] = a.next
	}
	return arrivals
}

func (h *Broker) wakeAllLocked() {
	for _, a := range h.announcers {
		h.wakeLocked(a)
	}
}

func (h *Broker) wakeLocked(a *announcer) {
	if !a.running && h.hasNewsLocked(a) {
		a.running = h.peers.Go(func(ctx context.Context) { h.runAnnouncer(ctx, a) })
	}
}

func (h *Broker) hasNewsLocked(a *announcer) bool {
	if h.announcers[a.node] != a {
		return false
	}
	if a.failures >= maxFailures && !h.peers.Reachable(a.node) {
		return false // Maintain looks again
	}
	return a.resend || len(a.changed) > 0 || a.last.Unfiltered != h.peers.Slow(a.node)
}

// runAnnouncer sends announcements until there is no news.
func (h *Broker) runAnnouncer(ctx context.Context, a *announcer) {
	for ctx.Err() == nil {
		news, ok := h.nextAnnouncement(a)
		if !ok {
			return
		}
		answer, err := h.peers.Tell(ctx, a.node, append([]byte{announcementMark}, op.EncodeDetail(news)...))
		var r receipt
		if err == nil {
			err = op.DecodeDetail(answer, &r)
		}
		if err == nil {
			h.noteArrival(a, r)
			continue
		}
		failures := h.noteFailure(a)
		_ = retryPauses.Pause(ctx, failures-1) // the loop looks at the context
	}
}

func (h *Broker) nextAnnouncement(a *announcer) (news announcement, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if a.next != nil {
		a.inFlight = append(a.inFlight, a.next)
		a.next = nil
	}
	if !h.hasNewsLocked(a) {
		a.running = false
		a.releaseSubscribers()
		return news, false
	}
	a.last.Registration = a.registration
	a.last.Number++
	a.last.Complete = a.resend
	a.last.Unfiltered = h.peers.Slow(a.node)
	if a.resend {
		a.last.Overflow = h.topicsCost > a.registration.Room
	}
	news = a.last
	news.WantsReceipt = true
	if news.Complete && !news.Overflow {
		news.Topics = h.allCountsLocked()
	}
	for t := range a.changed {
		news.Topics = append(news.Topics, h.countLocked(t))
	}
	a.resend = false
	a.changed = nil
	a.changedCost = 0
	return news, true
}

func (h *Broker) allCountsLocked() (counts []topicCount) {
	for kind := range TopicKinds {
		for name := range h.topics[kind] {
			counts = append(counts, h.countLocked(topicName{kind, name}))
		}
	}
	return counts
}

func (h *Broker) countLocked(name topicName) topicCount {
	count := topicCount{Kind: name.kind, Name: []byte(name.name)}
	if t := h.topics[name.kind][name.name]; t != nil {
		count.Subscribers = int64(len(t.subscribers))
	}
	return count
}

// noteArrival disconnects the clients that were subscribed while the node did not know them, if it has filtered any message meanwhile.
func (h *Broker) noteArrival(a *announcer, r receipt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.failures = 0
	a.releaseSubscribers()
	if !a.unannounced.IsZero() {
		h.disconnectLocked(a.unannounced, time.Now().Add(-r.SinceFiltered), "another node has published before it knew the subscription")
	}
	if a.last.Number >= a.announcedBy {
		a.unannounced = time.Time{}
	}
	if r.Outdated && a.registration == a.last.Registration && h.announcers[a.node] == a {
		delete(h.announcers, a.node)
	}
}

func (h *Broker) noteFailure(a *announcer) (failures int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.resendAll()
	a.failures++
	if a.failures >= maxFailures {
		a.noteUnannounced()
		a.releaseSubscribers()
	}
	return a.failures
}

func (a *announcer) releaseSubscribers() {
	for _, arrived := range a.inFlight {
		close(arrived)
	}
	a.inFlight = nil
}
