package batch

import (
	"bytes"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Nobody waits for a piggybacked write. A group commit of its own would delay the next write by a round trip. So it travels with the node's
// next group commit, ahead of all later writes of its group.

// heldWrite is a write that is in no batch yet. The flusher counts its bytes.
type heldWrite struct {
	raw, marks []byte
	reply      op.Replier
}

func newHeldWrite(raw, marks []byte, reply op.Replier) heldWrite {
	return heldWrite{raw: bytes.Clone(raw), marks: bytes.Clone(marks), reply: reply}
}

// piggybackedWrites are guarded by the batcher's lock.
type piggybackedWrites struct {
	writes []heldWrite
	timers []*time.Timer // one for each write
	urgent int           // readers that wait, see Urge
}

// Piggyback is Add for a write that may wait for another one, for patience at most.
func (b *Batcher) Piggyback(raw, marks []byte, w op.Replier, patience time.Duration) {
	b.mu.Lock()
	err := b.admitLocked(len(raw))
	if err == nil {
		b.piggybacked.writes = append(b.piggybacked.writes, newHeldWrite(raw, marks, w))
		b.piggybacked.timers = append(b.piggybacked.timers, time.AfterFunc(patience, b.Hurry))
	}
	if b.piggybacked.urgent > 0 {
		b.queuePiggybackedLocked()
	}
	b.mu.Unlock()
	if err != nil {
		w.Reply(op.Fail(err))
	}
}

// Hurry lets the piggybacked writes leave now.
func (b *Batcher) Hurry() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queuePiggybackedLocked()
}

// Urge holds back no write until done is called.
func (b *Batcher) Urge() (done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.piggybacked.urgent++
	b.queuePiggybackedLocked()
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.piggybacked.urgent--
	}
}

func (b *Batcher) queuePiggybackedLocked() {
	for i, w := range b.piggybacked.writes {
		b.piggybacked.timers[i].Stop()
		b.appendLocked(w.raw, w.marks, w.reply)
		b.Flusher.queued()
	}
	b.piggybacked.writes = nil
	b.piggybacked.timers = nil
}
