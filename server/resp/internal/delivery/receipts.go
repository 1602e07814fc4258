package delivery

import (
	"bytes"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file confirms the deliveries for which a client's write is the receipt.

// shareTime is how long a confirmation may still take after the commit that it was meant to share.
const shareTime = time.Millisecond

// concurrentConfirmations bounds the requests for the deliveries of one pipeline.
const concurrentConfirmations = 64

// NoteQuiet notes that no command is waiting. So the next one may have been sent after the replies so far.
func (l *Ledger) NoteQuiet() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.entries {
		l.entries[i].quiet = true
	}
}

// Received returns the deliveries whose replies the client had when it sent its present command. more is false once the ledger is empty.
func (l *Ledger) Received() (keys [][]byte, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) == 0 {
		return nil, false
	}
	acknowledged := l.acknowledged()
	for i := range l.entries {
		e := &l.entries[i]
		e.followed = e.followed || e.quiet // the count of acknowledged bytes may lag
		if e.quiet && e.end <= acknowledged {
			keys = append(keys, e.key)
		}
	}
	return keys, true
}

// Confirm returns nil when the deliveries are removed from their groups.
func (l *Ledger) Confirm(ctx context.Context, keys [][]byte) error {
	deletes, ctx := errgroup.WithContext(ctx)
	deletes.SetLimit(concurrentConfirmations)
	for _, key := range keys {
		deletes.Go(func() error {
			res := l.tracker.cluster.Do(ctx, op.Delete{Key: key}, caller.Options{User: access.System})
			if res.Err != nil {
				return res.Err
			}
			return nil
		})
	}
	err := deletes.Wait()
	if err == nil {
		l.forget(keys)
	}
	return err
}

func (l *Ledger) forget(keys [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = slices.DeleteFunc(l.entries, func(e entry) bool {
		return slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, e.key) })
	})
}

// Confirmation waits at a group's leader for the next commit, see op.ConfirmsDeliveries.
type Confirmation struct {
	ledger  *Ledger
	keys    [][]byte
	outcome chan *op.Error
}

// StartConfirmation does not wait. Call Await before the reply to the client's command.
func (l *Ledger) StartConfirmation(keys [][]byte) *Confirmation {
	c := &Confirmation{ledger: l, keys: keys, outcome: make(chan *op.Error, 1)}
	l.tracker.cluster.Start(op.MDelete{Keys: keys}, caller.Options{User: access.System}, c)
	return c
}

// Reply implements op.Replier.
func (c *Confirmation) Reply(res op.Result) { c.outcome <- res.Err }

// Await commits the confirmation by itself if it has shared no commit. If that fails too, the tracker tries once more.
func (c *Confirmation) Await(ctx context.Context) {
	select {
	case err := <-c.outcome:
		if err == nil {
			c.ledger.forget(c.keys)
			return
		}
	case <-time.After(shareTime):
	}
	_ = c.ledger.Confirm(ctx, c.keys) // an error would end the worker of a job library
}
