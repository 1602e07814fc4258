package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/gather"
)

var errBusy = errors.New("busy")

// Call sends a request to a node, for its Config.Handle, and returns the answer. It
// waits reconnectWait for a lost connection, unless the node is gone, and callTimeout in
// all unless ctx ends sooner. ErrUnreachable means that the request was certainly not handled; after any
// other error it may have been. A [RemoteError] is the handler's own. A request of a megabyte or more is
// not copied, and must never change.
func (n *Network) Call(ctx context.Context, node string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	l, err := n.link(node)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	s, err := l.await(ctx, reconnectWait, false)
	if err != nil {
		return nil, err
	}
	return s.call(ctx, request)
}

// call sends how long the caller waits, and the request.
func (c *outbound) call(ctx context.Context, request []byte) ([]byte, error) {
	return c.exchange(ctx, func(id uint64) error {
		if len(request) < gather.Long {
			return c.out.put(ctx, kindCall, id, "", func(b []byte) []byte { return append(appendTimeLeft(ctx, b), request...) })
		}
		return c.out.putLong(ctx, gatherFrame(kindCall, id, "", func(b *gather.Buffer) {
			b.B = appendTimeLeft(ctx, b.B)
			b.Append(request)
		}))
	})
}

// appendTimeLeft rounds up, so that the handler never gives up first.
func appendTimeLeft(ctx context.Context, b []byte) []byte {
	deadline, _ := ctx.Deadline()
	ms := (time.Until(deadline) + time.Millisecond - 1).Milliseconds()
	return binary.AppendUvarint(b, uint64(max(1, ms)))
}

// CallAt is Call to whichever node listens at an address. It opens a connection for this call alone.
func (n *Network) CallAt(ctx context.Context, addr string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, err := n.open(ctx, "", addr, forTraffic)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	c := newOutbound(newLink(n, addr), s)
	var running sync.WaitGroup
	running.Go(func() { _ = c.run() })
	defer running.Wait()
	defer c.end(errClosed)
	return c.call(ctx, request)
}

// decodeCall returns how long the caller waits, at most limit, and its request.
func decodeCall(b []byte, limit time.Duration) (time.Duration, []byte, error) {
	r := read(b)
	ms := r.Uint()
	if r.Err() != nil {
		return 0, nil, r.Err()
	}
	if ms >= uint64(limit/time.Millisecond) {
		return limit, r.B, nil
	}
	return time.Duration(ms) * time.Millisecond, r.B, nil
}

// call handles a call on a goroutine of its own, of which there are at most MaxCalls. Those of a
// node that is not a member come one after the other, and take no place from members. The error
// says why the call is not handled.
func (c *inbound) call(f frame) error {
	timeout, request, err := decodeCall(f.payload, callTimeout)
	if err != nil {
		return err
	}
	if !c.from.Member {
		c.handle(f, timeout, request)
		return nil
	}
	select {
	case c.net.calls <- struct{}{}:
	default:
		return errBusy
	}
	c.wg.Add(1)
	c.net.workers.Go(func() {
		defer c.wg.Done()
		defer func() { <-c.net.calls }()
		c.handle(f, timeout, request)
	})
	return nil
}

// handle answers a call.
func (c *inbound) handle(f frame, timeout time.Duration, request []byte) {
	defer c.net.room.free(f.held)
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	reply, err := c.net.cfg.Handle(ctx, c.from, request)
	if err == nil {
		err = c.putReply(ctx, f.id, reply)
	}
	if refusal, ok := err.(interface{ Refused() bool }); ok && refusal.Refused() { // not a wrapped one: the call may have done something
		c.out.post(kindRefused, f.id, appendText(err.Error()))
	} else if err != nil {
		c.failed(f.id, err)
	}
}

// putReply does not copy a long reply.
func (c *inbound) putReply(ctx context.Context, id uint64, reply []byte) error {
	if len(reply) < gather.Long {
		return c.out.put(ctx, kindReply, id, "", func(b []byte) []byte { return append(b, reply...) })
	}
	return c.out.putLong(ctx, gatherFrame(kindReply, id, "", func(b *gather.Buffer) { b.Append(reply) }))
}
