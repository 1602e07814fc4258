package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Work is a request that must be handled once. The cluster keeps an idempotency record for it. Make it with
// [Client.Begin].
type Work struct {
	// Done reports that the work was completed before, with Result. There is nothing left to do.
	Done   bool
	Result []byte
	// Again reports that an earlier attempt was not completed. Its effects outside the cluster may have happened.
	Again bool
	// Token is the token of the work's lock. It is 0 if the work is done.
	Token uint64

	client *Client
	key    string // of the record and of the lock
	lock   *Lock  // nil if nobody renews it here
	mark   []byte
	keep   time.Duration
}

// ErrOtherRequest means that [Client.Begin] got a name that was used for another request. It also matches ErrRefused.
var ErrOtherRequest = fmt.Errorf("the name belongs to another request: %w", op.ErrRefused)

// workPrefix is the beginning of the keys of idempotency records.
const workPrefix = "idempotency/"

// The value of such a record is the hash of the request, a byte for the state, and the result.
const (
	workBegun = 0
	workDone  = 1
)

// Begin starts work that must happen once. name identifies it, for example an idempotency key. A repeat must pass the
// same request, or the error is [ErrOtherRequest]. The cluster remembers the work for keep after Begin or Complete.
//
// Unless [Work].Done is true, the caller must call Complete or Fail. Meanwhile others get a [BusyError] at once. If
// the caller dies, the next one gets the work after the lease, see [LockTTL].
func (c *Client) Begin(ctx context.Context, name string, request []byte, keep time.Duration, opts ...LockOption) (*Work, error) {
	sent := time.Now()
	w, err := c.Claim(ctx, name, request, keep, opts...)
	if err != nil || w.Done {
		return w, err
	}
	ttl := newLockOptions(opts).ttl
	w.lock = c.keep(w.key, grant(w.Token, sent, ttl), ttl)
	return w, nil
}

// Claim is like [Client.Begin], but does not renew the lease. Use [Work.Renew].
func (c *Client) Claim(ctx context.Context, name string, request []byte, keep time.Duration, opts ...LockOption) (*Work, error) {
	ms, invalid := keepFor(keep)
	if invalid != nil {
		return nil, invalid
	}
	if name == "" {
		return nil, op.Invalid("name", "is empty")
	}
	w := c.Claimed(name, 0, request, keep)
	opts = append(slices.Clip(opts), LockWait(0))
	ask, err := newLockOptions(opts).acquire(w.key)
	if err != nil {
		return nil, err
	}
	begun := op.Set{Key: []byte(w.key), Value: w.record(workBegun, nil), TTL: ms, Protect: true}
	res, err := c.do(ctx, txnop.Txn{
		Compares: []op.Compare{{Key: begun.Key, Cond: op.Cond{Kind: op.CondAbsent}}},
		Then:     []op.Op{begun, ask}, Else: []op.Op{op.GetRange{Key: []byte(w.key), End: recordStart - 1}},
	}, Local)
	switch {
	case taken(err):
		return nil, c.busyOne(ctx, w.key)
	case err != nil:
		return nil, err
	case !res.Unmet:
		w.Token = res.Results[1].Version
		return w, nil
	}
	record, err := w.wholeRecord(ctx, res.Results[0].Value)
	switch {
	case err != nil:
		return nil, err
	case w.finished(record):
		return w, nil
	case !bytes.HasPrefix(record, w.mark):
		return nil, ErrOtherRequest
	}
	return w, w.resume(ctx, opts)
}

// recordStart is how many bytes of a record the transaction of [Client.Claim] reads. All replicas keep the answer to a write in its
// session, so a long answer would evict keys.
const recordStart = 16 << 10

// wholeRecord takes the start of the record, and reads it again if that may be only a part.
func (w *Work) wholeRecord(ctx context.Context, start []byte) ([]byte, error) {
	if len(start) != recordStart || !bytes.HasPrefix(start, w.mark) {
		return start, nil
	}
	whole, err := w.client.Get(ctx, w.key, At(Fresh))
	if errors.Is(err, ErrNotFound) { // it has just expired, and the next caller can begin the work
		return nil, &BusyError{Name: w.key}
	}
	return whole.Bytes, err
}

// keepFor is milliseconds for the time for which something is remembered.
func keepFor(d time.Duration) (int64, *op.Error) {
	ms, err := milliseconds(d)
	if err != nil {
		err.Field = "keep"
	}
	return ms, err
}

// Claimed returns the [Work] with this token. Any process may have called [Client.Claim] for it.
func (c *Client) Claimed(name string, token uint64, request []byte, keep time.Duration) *Work {
	mark := sha256.Sum256(request)
	return &Work{client: c, key: workPrefix + name, Token: token, mark: mark[:], keep: keep}
}

// resume takes over a work whose worker has died.
func (w *Work) resume(ctx context.Context, opts []LockOption) error {
	g, err := w.client.Acquire(ctx, w.key, opts...)
	if err != nil {
		return err
	}
	now, err := w.client.Get(ctx, w.key, At(Fresh)) // it may have been completed meanwhile
	switch {
	case err == nil && !bytes.HasPrefix(now.Bytes, w.mark):
		err = ErrOtherRequest
	case err == nil && !w.finished(now.Bytes):
		w.Again, w.Token = true, g.Token
		return nil
	case errors.Is(err, ErrNotFound): // it has failed, and the next caller can begin it
		err = &BusyError{Name: w.key}
	}
	released := w.client.Release(ctx, w.key, g.Token)
	if errors.Is(released, ErrFenced) { // the lease has ended by itself
		return err
	}
	return errors.Join(err, released)
}

// record returns the value of the record.
func (w *Work) record(state byte, result []byte) []byte {
	return append(append(bytes.Clone(w.mark), state), result...)
}

// finished reports whether a record has the result of this work, and notes it.
func (w *Work) finished(value []byte) bool {
	rest, mine := bytes.CutPrefix(value, w.mark)
	if mine && len(rest) > 0 && rest[0] == workDone {
		w.Done, w.Result = true, rest[1:]
	}
	return w.Done
}

// Lock returns the lock that keeps others from the work. It is nil without [Client.Begin], and if the work is done.
func (w *Work) Lock() *Lock { return w.lock }

// Renew lets the lease of the work expire ttl from now.
func (w *Work) Renew(ctx context.Context, ttl time.Duration) error {
	return w.client.Renew(ctx, w.key, w.Token, ttl)
}

// Complete stores the result, and applies the effects in the same transaction. If another caller has taken over the
// work, the error is ErrFenced. After another error, Complete or Fail can be called again until the lease ends. It is
// no longer renewed.
func (w *Work) Complete(ctx context.Context, result []byte, effects ...Op) error {
	ms, invalid := keepFor(w.keep)
	if invalid != nil {
		return invalid
	}
	return w.finish(ctx, op.Set{Key: []byte(w.key), Value: w.record(workDone, result), TTL: ms, Protect: true}, effects)
}

// Fail forgets the work, so that others can begin it at once. Their [Work].Again is false.
func (w *Work) Fail(ctx context.Context) error {
	return w.finish(ctx, op.Delete{Key: []byte(w.key)}, nil)
}

func (w *Work) finish(ctx context.Context, record op.Op, effects []Op) error {
	if w.Done {
		return op.Invalid("work", "was done before")
	}
	if w.lock != nil {
		defer w.lock.endRenewals() // after an error, too: otherwise nobody else would ever get the work
	}
	done, err := operations("effects", effects)
	if err != nil {
		return err
	}
	name := []byte(w.key)
	txn := txnop.Txn{Then: append([]op.Op{lockop.Held{Name: name, Token: w.Token}, record, lockop.Release{Name: name, Token: w.Token}}, done...)}
	return w.client.change(ctx, txn)
}

// Once applies t at most once per source and id. Use it for messages that may arrive twice. It reports whether this
// call applied t. The cluster remembers the id for keep. t must have no If and no Else. The record has the key
// inbox/SOURCE/ID, so source should have no slash.
//
// If source or id has the same {tag} as the keys of t, this is one entry in the log.
func (c *Client) Once(ctx context.Context, source, id string, keep time.Duration, t Txn) (done bool, err error) {
	if len(t.If)+len(t.Else) > 0 {
		return false, op.Invalid("txn", "has compares; what is done once has only then")
	}
	key := fmt.Sprintf("inbox/%s/%s", source, id)
	t.If = []Compare{When(key, IfAbsent())}
	t.Then = append([]Op{SetOp(key, nil, WithTTL(keep), Protected())}, t.Then...)
	res, err := c.Txn(ctx, t)
	return err == nil && res.Met, err
}
