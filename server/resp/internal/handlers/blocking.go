package handlers

import (
	"cmp"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A blocked client gets its element in one of two ways. A push at this node runs the client's command in its own commit. After any other
// change, the client is woken, and tries by itself. See package waiting.

const (
	// awaitedCost is the memory of a key at which a client waits, in bytes. Beyond manyKeys, a key shares the feed of its group, and has
	// sharedKeyCost.
	awaitedCost   = 8 << 10
	sharedKeyCost = 512
	// manyKeys is the number of keys beyond which a client looks at them in batches.
	manyKeys = 256
	// retryPause is the pause after a try that no node could serve. The client does not learn of it: the worker of a job library would end.
	retryPause = 100 * time.Millisecond

	errGone     = wire.Error("ERR the client has left")
	errTimedOut = wire.Error("ERR the client has waited long enough")
)

// blockedCommand is a command that waits for elements.
type blockedCommand struct {
	client  *Client
	kind    waiting.Kind
	keys    [][]byte
	timeout time.Duration // 0: none
	// try looks at some of the keys, and writes the reply if it finds something. It must call withdraw before it writes.
	try func(keys [][]byte, r *wire.Reply) (found bool, err error)
	// join does the same with one key, in a pusher's transaction. It may be nil.
	join func(tx *command.Tx, key []byte, r *wire.Reply) (found bool, err error)
	// pops says that only the client gets the elements, unlike with a move or a read of streams.
	pops bool

	waiter   *waiting.Waiter
	guest    *pipeline.Guest
	mayBlock context.Context
	deadline time.Time
}

// run waits until the command has a reply. After the timeout, that is null.
func (b *blockedCommand) run(r *wire.Reply) (err error) {
	c := b.client
	b.waiter, err = c.server.cfg.Queues.Enter(b.kind, b.keys)
	if err != nil {
		return err
	}
	defer b.waiter.Leave()
	memory := c.newPart()
	defer memory.Set(0)
	memory.Set(b.cost())
	b.guest = c.pipeline.NewGuest(b.join)
	b.mayBlock = c.failover.MayBlock()
	b.deadline = time.Now().Add(cmp.Or(b.timeout, command.ForEver))

	err = b.wait(r)
	b.waiter.Withdraw()
	served, unknown := b.waiter.Served()
	switch {
	case served && unknown == nil:
		b.guest.Accept(r)
		return nil
	case served && !b.redelivered():
		err = wire.ErrorOf(unknown)
	}
	switch {
	case err == errTimedOut:
		r.NullArray()
		return nil
	case err != nil && c.failover.IsFailoverError(err):
		return pipeline.ErrDismissed
	}
	return err
}

// cost returns the memory of the waiting client, in bytes.
func (b *blockedCommand) cost() int {
	followed := min(len(b.keys), manyKeys)
	bytes := followed*awaitedCost + (len(b.keys)-followed)*sharedKeyCost
	for _, key := range b.keys {
		bytes += 2 * len(key) // its queue has a copy, and is found by another
	}
	return bytes
}

// limited returns the context of one try.
func (b *blockedCommand) limited() (context.Context, context.CancelFunc) {
	return b.client.session.Time.For(len(b.keys) > manyKeys)
}

// wait returns nil when the client has found something, or a pusher has served it.
func (b *blockedCommand) wait(r *wire.Reply) error {
	for {
		served, unknown := b.waiter.Served()
		if unknown != nil && b.redelivered() {
			b.waiter.KeepWaiting()
		} else if served {
			return nil
		}
		found, err := b.tryOnce(r)
		if found || err != nil {
			return err
		}
		if b.guest != nil {
			b.waiter.Offer(b.take, b.client.session.Options.Seen)
		}
		b.waiter.Sleeps()
		b.client.pipeline.Block(func() { err = b.sleep() })
		if err != nil {
			return err
		}
		b.waiter.Again = true
	}
}

func (b *blockedCommand) tryOnce(r *wire.Reply) (found bool, err error) {
	if b.mayBlock.Err() != nil {
		return false, pipeline.ErrDismissed
	}
	if b.waiter.Again && b.client.connection.Ending() {
		b.client.connection.Close()
		return false, errGone
	}
	if b.client.pipeline.Paused() {
		time.AfterFunc(retryPause, b.waiter.Wake)
		return false, nil
	}
	keys := b.waiter.Turns()
	if len(keys) == 0 {
		return false, nil
	}
	found, err = b.try(keys, r)
	if err != nil && (wire.IsTemporary(err) || b.redelivered() && wire.IsOutage(err)) {
		r.B = reuse.Empty(r.B)
		time.AfterFunc(retryPause, b.waiter.Wake)
		return false, nil
	}
	return found, err
}

// withdraw keeps pushers from serving the client, and reports whether one has done so already.
func (b *blockedCommand) withdraw() (served bool) {
	b.waiter.Withdraw()
	served, _ = b.waiter.Served()
	return served
}

// take is the client's waiting.Taker. It runs on a pusher's goroutine.
func (b *blockedCommand) take(t *exec.Tx, key []byte) waiting.Taking {
	if b.mayBlock.Err() != nil || b.client.connection.Closed() || b.client.connection.Ending() {
		return waiting.Declined
	}
	return b.guest.Take(t, key)
}

// sleep returns nil when the client should look again.
func (b *blockedCommand) sleep() error {
	s := b.client.session
	s.SetBlocked(b.waiter)
	defer s.SetBlocked(nil)
	ctx, cancel := s.Time.ForWait(time.Until(b.deadline))
	defer cancel()
	for {
		leadersChanged, moved := b.client.connection.RouteBlocked(b.keys[0])
		if moved != nil {
			return moved
		}
		select {
		case <-leadersChanged:
		case b.waiter.Arrives = <-b.waiter.Woken:
			return nil
		case failing := <-b.waiter.Unblocked:
			if failing {
				return wire.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
			}
			return errTimedOut
		case <-b.mayBlock.Done():
			return pipeline.ErrDismissed
		case <-ctx.Done():
			return errTimedOut
		}
	}
}

// redelivered reports whether elements return if the outcome of taking them is unknown.
func (b *blockedCommand) redelivered() bool {
	return b.pops && b.client.server.cfg.Deliveries.Covers(b.keys...)
}
