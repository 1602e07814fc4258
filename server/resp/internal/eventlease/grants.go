package eventlease

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

// This file grants and revokes leases.

// Mark is the first byte of the messages for [Lease.Handle].
const Mark = 'k'

// The messages behind Mark, and their positive answer.
const (
	requestMessage = "request"
	revokeMessage  = "revoke" // it is repeated until the node's writes have ended
	agreement      = "yes"
)

var revokePauses = backoff.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}

// grant stands for all leases that a node has granted, also to itself. It is zero after they were revoked.
type grant struct {
	until     time.Duration
	inherited bool // only the node's previous run may have granted any
}

// Handle answers a message of another node.
func (l *Lease) Handle(message []byte) ([]byte, error) {
	var agreed bool
	switch string(message) {
	case requestMessage:
		l.mu.Lock()
		agreed = l.grantLocked()
		l.mu.Unlock()
	case revokeMessage:
		agreed = l.surrender()
	default:
		return nil, fmt.Errorf("unknown message %.20q about keyspace events", message)
	}
	if !agreed {
		return nil, nil
	}
	return []byte(agreement), nil
}

func (l *Lease) ask(ctx context.Context, node, message string) (agreed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
	defer cancel()
	answer, err := l.peers.Tell(ctx, node, append([]byte{Mark}, message...))
	if peers.HasNoFront(err) {
		return true, nil
	}
	return string(answer) == agreement, err
}

func (l *Lease) grantLocked() (granted bool) {
	if l.listeners > 0 {
		return false
	}
	l.granted = grant{until: l.now() + grantedTerm}
	return true
}

// Listen returns when all nodes send events, or when ctx ends. They do so until the caller calls stop.
//
// inUse says that the cluster's settings give nodes a reason for leases. If any lease was revoked, Listen calls settle after its writes.
func (l *Lease) Listen(ctx context.Context, inUse bool, settle func()) (stop func()) {
	l.mu.Lock()
	l.listeners++
	granted := l.granted
	l.mu.Unlock()
	if granted.until != 0 && (inUse || !granted.inherited) {
		l.revokeAll(ctx, granted.until)
		settle()
		l.mu.Lock()
		if ctx.Err() == nil {
			l.granted = grant{}
		}
		l.mu.Unlock()
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.listeners--
	}
}

func (l *Lease) revokeAll(ctx context.Context, expires time.Duration) {
	var calls sync.WaitGroup
	for _, node := range l.peers.Others() {
		calls.Go(func() {
			repeat(ctx, func() bool { return l.revoke(ctx, node, expires) })
		})
	}
	repeat(ctx, l.surrender)
	calls.Wait()
}

// revoke makes one attempt. It gives up on a silent node once the lease has expired.
func (l *Lease) revoke(ctx context.Context, node string, expires time.Duration) (done bool) {
	if l.now() >= expires && l.peers.Slow(node) && !l.peers.Reachable(node) {
		return true
	}
	drained, err := l.ask(ctx, node, revokeMessage)
	return drained || err != nil && l.now() >= expires
}

func repeat(ctx context.Context, attempt func() (done bool)) {
	for failed := 0; ctx.Err() == nil; failed++ {
		done := attempt()
		if done {
			return
		}
		_ = revokePauses.Pause(ctx, failed) // the loop looks at the context
	}
}
