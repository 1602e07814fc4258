package transfer

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/keylist"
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
	sender sender
	fence  []op.Compare
	evicts bool
	done   func(tag int64, err error)
	broken map[string]error // the keys of which a part was refused, and more parts follow
}

// commit stores a batch in one transaction. It halves a refused batch until that is accepted, or one write is to blame.
func (c *committer) commit(ctx context.Context, batch []write) error {
	first := batch[0] // only this write can continue
	if first.continues && c.broken[string(first.name)] != nil {
		return c.skipFirst(ctx, batch, c.broken[string(first.name)])
	}
	txn := txnop.Txn{Compares: c.fence, Then: operations(batch)}
	mayBeEvicted := c.evicts && first.continues
	if mayBeEvicted {
		txn.Compares = []op.Compare{{Key: first.name, Cond: op.Cond{Kind: op.CondPresent}}}
	}
	err := c.store(ctx, txn, bytesOf(batch))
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
func (c *committer) store(ctx context.Context, txn txnop.Txn, bytes int) error {
	locked, err := c.transact(ctx, txn, bytes)
	if err != nil || len(locked) == 0 {
		return err
	}
	var deletions, images []op.Op
	for _, i := range locked {
		deletions = append(deletions, op.Delete{Key: txn.Then[i].(op.Replace).Key})
		images = append(images, txn.Then[i])
	}
	if _, err := c.transact(ctx, txnop.Txn{Compares: c.fence, Then: deletions}, 0); err != nil {
		return err
	}
	_, err = c.transact(ctx, txnop.Txn{Compares: c.fence, Then: images}, bytes) // a lock that it meets now is a later write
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

// transact returns the positions of the images that have met a lock.
func (c *committer) transact(ctx context.Context, txn txnop.Txn, bytes int) (locked []int, err error) {
	res, err := c.sender.send(ctx, txn, bytes)
	switch {
	case err != nil:
		return nil, err
	case res.Unmet:
		return nil, ErrFenced
	}
	for i := range res.Results {
		if res.Results[i].Number == op.ReplaceLocked && txn.Then[i].Code() == op.CodeReplace {
			locked = append(locked, i)
		}
	}
	return locked, nil
}

func bytesOf(batch []write) (bytes int) {
	for i := range batch {
		bytes += batch[i].bytes
	}
	return bytes
}
