package transfer

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/keylist"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
)

const (
	retryPause = 250 * time.Millisecond
	// A transaction of over 2 * batchBytes gets largeTimeout, and timePerMiB.
	largeTimeout = 30 * time.Second
	timePerMiB   = 500 * time.Millisecond
)

// ErrFenced means that a condition of [LoaderConfig.Fences] has failed.
var ErrFenced = errors.New("another process has taken over")

var errEarlierPart = op.Invalid("key", "lacks an earlier part, which was not stored")

// RefusalError means that the cluster does not store a key.
type RefusalError struct {
	Key []byte
	Err error
}

func (e *RefusalError) Error() string {
	return fmt.Sprintf("the cluster refuses %s: %v", Describe(e.Key), e.Err)
}
func (e *RefusalError) Unwrap() error { return e.Err }

// committer commits the batches of one lane, one after the other.
type committer struct {
	cluster  Cluster
	patience time.Duration
	fence    []op.Compare
	evicts   bool
	done     func(tag int64, err error)
	broken   map[string]error // the keys of which a part was refused, and more parts follow
}

// commit stores a batch in one transaction. It halves a refused batch until that is accepted, or one write is to blame.
func (c *committer) commit(ctx context.Context, batch []write) error {
	first := batch[0] // only this write can continue
	if first.continues && c.broken[string(first.name)] != nil {
		return c.skipFirst(ctx, batch, c.broken[string(first.name)])
	}
	txn := op.Txn{Compares: c.fence, Then: operations(batch)}
	mayBeEvicted := c.evicts && first.continues
	if mayBeEvicted {
		txn.Compares = []op.Compare{{Key: first.name, Cond: op.Cond{Kind: op.CondPresent}}}
	}
	err := c.store(ctx, txn, timeoutOf(batch))
	switch {
	case mayBeEvicted && errors.Is(err, ErrFenced): // the cluster has counted the key as evicted
		return c.skipFirst(ctx, batch, nil)
	case err == nil:
		for _, w := range batch {
			_ = c.finish(w, nil) // only a refusal fails
		}
		return nil
	case !errors.Is(err, op.ErrRefused):
		return err
	case len(batch) == 1:
		return c.finish(first, withoutPosition(err))
	}
	middle := len(batch) / 2
	if err := c.commit(ctx, batch[:middle]); err != nil {
		return err
	}
	return c.commit(ctx, batch[middle:])
}

// skipFirst commits a batch without its first write. refusal may be nil.
func (c *committer) skipFirst(ctx context.Context, batch []write, refusal error) error {
	if err := c.finish(batch[0], refusal); err != nil || len(batch) == 1 {
		return err
	}
	return c.commit(ctx, batch[1:])
}

// store commits a transaction. An image spares the lock of a Redis client, so such a key is deleted, and written once more.
func (c *committer) store(ctx context.Context, txn op.Txn, timeout time.Duration) error {
	locked, err := c.transact(ctx, txn, timeout)
	if err != nil || len(locked) == 0 {
		return err
	}
	var deletions, images []op.Op
	for _, i := range locked {
		deletions = append(deletions, op.Delete{Key: txn.Then[i].(op.Replace).Key})
		images = append(images, txn.Then[i])
	}
	if _, err := c.transact(ctx, op.Txn{Compares: c.fence, Then: deletions}, 0); err != nil {
		return err
	}
	_, err = c.transact(ctx, op.Txn{Compares: c.fence, Then: images}, timeout) // a lock that it meets now is a later write
	return err
}

// operations leaves out the writes that a later one replaces, since a transaction writes a key only once.
func operations(batch []write) []op.Op {
	ops := make([]op.Op, 0, len(batch))
	var last map[string]int
	if keylist.MayRepeat(len(batch), func(i int) []byte { return batch[i].name }) {
		last = make(map[string]int, len(batch))
		for i := range batch {
			last[string(batch[i].name)] = i
		}
	}
	for i := range batch {
		if last == nil || last[string(batch[i].name)] == i {
			ops = append(ops, batch[i].ops...)
		}
	}
	return ops
}

// finish reports the outcome of a write. It returns a refusal that nobody is told of.
func (c *committer) finish(w write, refusal error) error {
	if len(c.broken) > 0 {
		delete(c.broken, string(w.name))
	}
	if refusal != nil && w.more {
		c.noteBroken(w, refusal)
	}
	var err error
	if refusal != nil {
		err = &RefusalError{Key: w.name, Err: refusal}
	}
	if c.done == nil {
		return err
	}
	if w.tagged {
		c.done(w.tag, err)
	}
	return nil
}

// noteBroken keeps the refusal for the later writes of a key. The first one that is reported has the cause.
func (c *committer) noteBroken(w write, refusal error) {
	if c.broken == nil {
		c.broken = map[string]error{}
	}
	if w.tagged {
		refusal = errEarlierPart
	}
	c.broken[string(w.name)] = refusal
}

var position = regexp.MustCompile(`^then\[\d+\]\.`)

// withoutPosition removes the place in the transaction from an error.
func withoutPosition(err error) error {
	refusal, ok := errors.AsType[*op.Error](err)
	if !ok || !position.MatchString(refusal.Field) {
		return err
	}
	plain := *refusal
	plain.Field = position.ReplaceAllString(plain.Field, "")
	return &plain
}

// transact repeats a transaction until it is done or refused, or patience has passed. While the last attempt may still happen, it only
// asks for its outcome. Otherwise that could happen after later writes. It returns the positions of the images that have met a lock.
func (c *committer) transact(ctx context.Context, txn op.Txn, timeout time.Duration) (locked []int, err error) {
	begun := time.Now()
	locked, err = c.try(ctx, txn, timeout)
	for isTemporary(err) && time.Since(begun) < c.patience && tasks.Pause(ctx, retryPause) {
		unknown, isUnknown := errors.AsType[*client.UnknownOutcomeError](err)
		if isUnknown && !errors.Is(err, client.ErrSessionEnded) {
			locked, err = c.resolve(ctx, txn, unknown)
		} else {
			locked, err = c.try(ctx, txn, timeout)
		}
	}
	return locked, err
}

func isTemporary(err error) bool {
	return errors.Is(err, op.ErrUnavailable) || errors.Is(err, op.ErrUnknownOutcome) || errors.Is(err, op.ErrLocked)
}

// timeoutOf returns 0 if the client's timeout is enough.
func timeoutOf(batch []write) time.Duration {
	size := 0
	for i := range batch {
		size += batch[i].bytes
	}
	if size <= 2*batchBytes {
		return 0
	}
	return largeTimeout + time.Duration(size>>20)*timePerMiB
}

func (c *committer) try(ctx context.Context, txn op.Txn, timeout time.Duration) ([]int, error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	res, err := c.cluster.Ask(ctx, txn, client.Local)
	if err == nil && res.Unmet {
		return nil, ErrFenced
	}
	return lockedImages(txn, len(res.Results), func(i int) int64 { return res.Results[i].Number }), err
}

func (c *committer) resolve(ctx context.Context, txn op.Txn, unknown *client.UnknownOutcomeError) ([]int, error) {
	outcome, err := c.cluster.Resolve(ctx, unknown.Ticket)
	if err == nil && !outcome.Txn.Met {
		return nil, ErrFenced
	}
	results := outcome.Txn.Results
	return lockedImages(txn, len(results), func(i int) int64 { return results[i].Number }), err
}

func lockedImages(txn op.Txn, results int, numberOf func(i int) int64) (locked []int) {
	for i := range results {
		if numberOf(i) == op.ReplaceLocked && txn.Then[i].Code() == op.CodeReplace {
			locked = append(locked, i)
		}
	}
	return locked
}
