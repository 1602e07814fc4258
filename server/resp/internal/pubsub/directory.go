package pubsub

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/glob"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

const (
	// maxDirectoryBytes bounds the directories of a node together. So does an eighth of its memory for clients.
	maxDirectoryBytes = 32 << 20
	// registrationPause is how long a node waits for the first announcement before it registers again.
	registrationPause = 2 * time.Second
)

// directory lists the topics of one other node. It is valid only while the connection lasts on which this node has registered. After
// that, the other node may have restarted.
type directory struct {
	mu           sync.Mutex
	connection   uint64 // see peers.Set.Connection
	registration registration
	registered   time.Time
	last         announcement // without its topics. Its Number is 0 before the first one
	subscribers  [TopicKinds]map[string]int64
	patterns     glob.Index
	filtered     time.Time // when the node last did not get a message
	skipped      skippedFences
}

// register asks a node for its topics, unless its directory is valid.
func (h *Broker) register(l *link, room int) {
	r, due := l.directory.renew(h.peers.Connection(l.node), l.start, room)
	if !due {
		return
	}
	h.peers.Go(func(ctx context.Context) {
		_, err := h.peers.Tell(ctx, l.node, append([]byte{registrationMark}, op.EncodeDetail(r)...))
		if peers.HasNoFront(err) {
			l.directory.update(announcement{Registration: r, Number: 1, Complete: true})
		}
	})
}

// renew returns the registration to send, if one is due.
func (d *directory) renew(connection uint64, start int64, room int) (_ registration, due bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case connection == 0:
		return registration{}, false
	case connection != d.connection || room < d.registration.Room:
		d.connection = connection
		d.registration = registration{Start: start, Number: d.registration.Number + 1, Room: room}
		d.last = announcement{}
		d.clearLocked()
	case d.last.Number > 0 || time.Since(d.registered) < registrationPause:
		return registration{}, false
	}
	d.registered = time.Now()
	return d.registration, true
}

func (d *directory) clearLocked() {
	for kind := range d.subscribers {
		d.subscribers[kind] = map[string]int64{}
	}
	d.patterns = glob.Index{}
}

func (h *Broker) handleAnnouncement(from string, message []byte) (answer []byte, err error) {
	var news announcement
	if err := op.DecodeDetail(message, &news); err != nil {
		return nil, err
	}
	for _, t := range news.Topics {
		if t.Kind < 0 || t.Kind >= TopicKinds {
			return nil, fmt.Errorf("a topic has the unknown kind %d", t.Kind)
		}
	}
	d := &h.linkTo(from).directory
	current := d.update(news)
	return op.EncodeDetail(receipt{Outdated: !current, SinceFiltered: d.sinceFiltered()}), nil
}

// update returns false if the announcement is not for the current registration.
func (d *directory) update(news announcement) (current bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.connection == 0 || news.Registration != d.registration {
		return false
	}
	if news.Number <= d.last.Number {
		return true // a complete one has overtaken it
	}
	if news.Complete {
		d.clearLocked()
	}
	for _, t := range news.Topics {
		d.setLocked(t)
	}
	d.skipped.noteNewTopics()
	news.Topics = nil
	d.last = news
	return true
}

func (d *directory) setLocked(t topicCount) {
	name := string(t.Name)
	if t.Subscribers == 0 {
		delete(d.subscribers[t.Kind], name)
		if t.Kind == PatternTopic {
			d.patterns.Remove(name)
		}
		return
	}
	d.subscribers[t.Kind][name] = t.Subscribers
	if t.Kind == PatternTopic {
		d.patterns.Add(name)
	}
}

// route returns the messages that the node must get, or nil. It adds the counts that need no call to answers.
func (d *directory) route(connection uint64, messages []Message, answers []Answer) (p *parcel) {
	d.mu.Lock()
	defer d.mu.Unlock()
	valid := connection == d.connection && d.last.Number > 0 && !d.last.Overflow
	if !valid {
		d.skipped.noteNewTopics()
	}
	filtered := false
	for i, m := range messages {
		var expected Answer
		if valid {
			expected = d.answerLocked(m)
		}
		if valid && m.Kind == CountReceivers {
			answers[i].Count += expected.Count
			continue
		}
		concerned := !valid || expected.Count > 0 || len(expected.Names) > 0 || expected.Over
		if !concerned && !d.last.Unfiltered {
			filtered = filtered || m.Kind == sendMessage
			if m.Kind == commitFence {
				d.skipped.add(*m.Commit)
			}
			continue
		}
		if p == nil {
			p = newParcel()
		}
		p.add(i, m, expected)
		p.awaited = p.awaited || concerned
	}
	if filtered {
		d.filtered = time.Now()
	}
	return p
}

func (d *directory) takeDueFences() *parcel {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.skipped.takeDue()
}

func (d *directory) sinceFiltered() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.filtered)
}

// answerLocked returns the answer that the node would give.
func (d *directory) answerLocked(m Message) Answer {
	if m.Kind == ListChannels || m.Kind == ListPatterns {
		return listNames(d.subscribers[m.topicKind()], m.Channel)
	}
	count := d.subscribers[m.topicKind()][string(m.Channel)]
	if m.reachesPatterns() {
		for name := range d.patterns.Matching(m.Channel) {
			count += d.subscribers[PatternTopic][name]
		}
	}
	return Answer{Count: count}
}
