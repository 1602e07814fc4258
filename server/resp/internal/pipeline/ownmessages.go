package pipeline

import (
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// In RESP3, a connection can publish to its own channels. As in Redis, it gets such a message behind the reply to the command, although
// the broker delivers it before. So the queue of replies holds that message, and those that follow it.

// heldMessages wait for the reply to a command that has published the first of them. The lock of Replies guards them.
type heldMessages struct {
	publisher uint64 // of the connection while one of its commands may publish, or 0
	list      []*wire.Push
	bytes     int
	memory    budget.Part
}

// take holds a push if it must wait.
func (h *heldMessages) take(p *wire.Push, size int) (taken bool) {
	own := h.publisher != 0 && p.Publisher == h.publisher
	if !p.IsMessage || !own && len(h.list) == 0 {
		return false
	}
	h.list = append(h.list, p)
	h.bytes += size
	h.memory.Set(h.bytes)
	return true
}

// holdMessagesOf holds the next message of a publisher, and the messages behind it, until releaseMessages.
func (q *Replies) holdMessagesOf(publisher uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.held.publisher = publisher
}

func (q *Replies) releaseMessages() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.held.publisher = 0
	q.queueHeldLocked()
}

func (q *Replies) queueHeldLocked() {
	for _, p := range q.held.list {
		q.queuePushLocked(p)
	}
	q.held.drop()
}

func (h *heldMessages) drop() {
	h.list = nil
	h.bytes = 0
	h.memory.Set(0)
}

func (u *unit) mayPublish() bool { return u.flags&(command.PubSub|command.Script) != 0 }

// holdOwnMessages is called before each step.
func (p *Pipeline) holdOwnMessages(units []unit) {
	if !p.session.Subscribes() {
		return
	}
	for i := range units {
		if units[i].mayPublish() {
			p.holdsMessages = true
			p.replies.holdMessagesOf(p.publisher.ID)
			return
		}
	}
}

// releaseOwnMessages releases the held messages, unless one of the units without a queued reply may have published them.
func (p *Pipeline) releaseOwnMessages(units []unit) {
	if !p.holdsMessages {
		return
	}
	for i := range units {
		if units[i].done && units[i].mayPublish() {
			return
		}
	}
	p.holdsMessages = false
	p.replies.releaseMessages()
}
