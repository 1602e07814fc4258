package stream

import (
	"context"
	"runtime"
	"time"
)

// After a failover, thousands of clients begin a TLS handshake at once. If all of them computed together, Raft's heartbeats would wait
// behind them for a processor, and the new leader would lose its groups again. So a handshake needs a slot while it computes. It holds
// none while it waits for the network, so slow clients delay nobody. A client that has left before its turn costs no computation.

// maxHandshake bounds a handshake together with its waits for a slot, which handshakeTimeout does not count.
const maxHandshake = time.Minute

// handshakeSlots has a token for each handshake of a listener that is computing.
type handshakeSlots chan struct{}

func newHandshakeSlots() handshakeSlots { return make(handshakeSlots, max(1, runtime.GOMAXPROCS(0)/2)) }

// handshakeSlot is one handshake's claim to a slot. nil needs none.
type handshakeSlot struct {
	slots handshakeSlots
	ctx   context.Context // of the handshake
	held  bool

	timeout  *time.Timer // ends ctx at the deadline
	deadline time.Time
}

func (c *Secured) handshakeInSlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, maxHandshake)
	defer cancel()
	ctx, expire := context.WithCancelCause(ctx)
	defer expire(nil)
	timeout := time.AfterFunc(handshakeTimeout, func() { expire(context.DeadlineExceeded) })
	defer timeout.Stop()

	c.wire.slot = &handshakeSlot{slots: c.slots, ctx: ctx, timeout: timeout, deadline: time.Now().Add(handshakeTimeout)}
	err := c.tls.HandshakeContext(ctx)
	c.wire.slot.release()
	c.wire.slot = nil
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s *handshakeSlot) acquire() error {
	if s == nil {
		return nil
	}
	s.timeout.Stop()
	left := time.Until(s.deadline)
	select {
	case s.slots <- struct{}{}:
		s.held = true
		s.deadline = time.Now().Add(left)
		s.timeout.Reset(left)
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

func (s *handshakeSlot) release() {
	if s != nil && s.held {
		s.held = false
		<-s.slots
	}
}
