package peercall

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"time"
)

// A forwarded write can wait in the network, or in the socket of a stalled leader. Only its sender can see whether the client has given up
// meanwhile. So the call has a deadline for its arrival, and after that the sender must decide again. See package origin.

const (
	// transitTime is how long a call may travel, and byteTime how much longer for each byte.
	transitTime = 80 * time.Millisecond
	byteTime    = 100 * time.Nanosecond
	// A call is a retry if it is sent within retryTime of a missed deadline. If that is late too, the node is distant or overloaded, or its
	// clock differs. It then gets calls without a deadline for exemptTime, and so does a node of release 1.4 or earlier.
	retryTime  = 500 * time.Millisecond
	exemptTime = 30 * time.Second
	// trailerSize is that of the inner call's kind and the deadline.
	trailerSize = 1 + 8
)

// lateError refuses a call that has missed its deadline. Other nodes match its text.
type lateError struct{}

func (lateError) Error() string { return "the call has arrived after its deadline" }

// Refused tells the network that the call has had no effect.
func (lateError) Refused() bool { return true }

// deadlines knows which nodes miss them.
type deadlines struct {
	missed sync.Map // by node: when it last refused a late call
	exempt sync.Map // by node: until when
}

func (d *deadlines) isExempt(node string, now time.Time) bool {
	until, found := d.exempt.Load(node)
	return found && now.Before(until.(time.Time))
}

func (d *deadlines) noteMiss(node string, sent time.Time) {
	previous, found := d.missed.Load(node)
	if found && sent.Before(previous.(time.Time)) { // both have met the same stall
		return
	}
	d.missed.Store(node, time.Now())
	if found && sent.Sub(previous.(time.Time)) < retryTime {
		d.exempt.Store(node, time.Now().Add(exemptTime))
	}
}

// CallPromptly is Call for writes of clients. The call fails without effect if it arrives late. It takes over the memory of request.
func (c *Client) CallPromptly(ctx context.Context, node string, request []byte) ([]byte, error) {
	sent := time.Now()
	if c.deadlines.isExempt(node, sent) {
		return c.Call(ctx, node, request)
	}
	kind := request[0]
	allowed := transitTime + time.Duration(len(request))*byteTime
	timed := binary.BigEndian.AppendUint64(append(request, kind), uint64(c.cfg.Clock()+allowed.Milliseconds()))
	timed[0] = byte(Timed)
	answer, err := c.Call(ctx, node, timed)
	switch {
	case err == nil:
		c.deadlines.missed.Delete(node)
	case IsUnknownKind(err):
		c.deadlines.exempt.Store(node, sent.Add(exemptTime))
		return c.Call(ctx, node, slices.Concat([]byte{kind}, request[1:]))
	case strings.Contains(err.Error(), lateError{}.Error()):
		c.deadlines.noteMiss(node, sent)
	}
	return answer, err
}

// OpenTimed returns the call within the body of a [Timed] one, or an error if it is late. now is the cluster time in ms.
func OpenTimed(timed []byte, now int64) (kind Kind, body []byte, err error) {
	end := len(timed) - trailerSize
	if end < 0 {
		return 0, nil, ErrShort
	}
	if now > int64(binary.BigEndian.Uint64(timed[end+1:])) {
		return 0, nil, lateError{}
	}
	return Kind(timed[end]), timed[:end], nil
}
