package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// This file has the loader's way for batches that the caller has put together. Programs use their keys meanwhile, so it differs from
// Add in three points:
//
//   - A batch may span groups. It is divided only if it finds no room, or at a string that must wait for a dictionary.
//   - No batch is applied twice, since that could overwrite a later write.
//   - The lock of a Redis client stays.

const (
	// PreparedInFlight is how many prepared batches are in memory at most. Other clients' writes wait behind them.
	PreparedInFlight = leastLanes
	piecesInFlight   = 4
	// discardTimeout bounds the removal of pieces after a failure.
	discardTimeout = 5 * time.Second
)

// Prepared is an atomic batch of op.Replace. Its functions may be called from any goroutine.
type Prepared struct {
	Bytes int // of its images
	// Read returns the operations. It is called when their turn has come.
	Read func() ([]op.Op, error)
	// Piece is set if the only operation has Pieces. It returns one of them.
	Piece func(number uint64) ([]byte, error)
}

// Outcome gets the results of some operations, or their error, from any goroutine. An operation has at most one outcome.
type Outcome func(ops []op.Op, results []op.Result, err error)

// Commit stores batches in any order, after all that was added. It begins no batch after a failure. It lets those finish that are on
// their way, so that their outcomes are known. It knows no fences.
func (l *Loader) Commit(ctx context.Context, batches []Prepared, outcome Outcome) error {
	if err := l.Flush(ctx); err != nil {
		return err
	}
	c := &preparedCommitter{sender: l.sender, evictions: l.evictions, warmup: l.warmup, outcome: outcome}
	c.sender.atMostOnce = true
	room := semaphore.NewWeighted(loaderBytes)
	commits, healthy := errgroup.WithContext(ctx)
	commits.SetLimit(PreparedInFlight)
	for _, b := range batches {
		commits.Go(func() error {
			if err := room.Acquire(healthy, b.bytesInFlight()); err != nil {
				return err
			}
			err := c.commit(ctx, b)
			if err == nil { // after a failure, no waiting batch may get the room
				room.Release(b.bytesInFlight())
			}
			return err
		})
	}
	return commits.Wait()
}

func (b Prepared) bytesInFlight() int64 {
	if b.Piece != nil {
		return piecesInFlight * pieceBytes
	}
	return int64(min(b.Bytes, loaderBytes))
}

type preparedCommitter struct {
	sender    sender
	evictions *Evictions // may be nil
	warmup    *warmup    // may be nil
	outcome   Outcome

	uploading sync.Mutex // nodes hold pieces beyond their limit, so only one key has some at a time
}

func (c *preparedCommitter) commit(ctx context.Context, b Prepared) error {
	ops, err := b.Read()
	if err != nil {
		return err
	}
	if c.evictions != nil {
		defer c.evictions.collectFor(ctx, ops)
	}
	if b.Piece != nil {
		return c.commitInPieces(ctx, ops[0].(op.Replace), b)
	}
	itself := func(o op.Op) op.Op { return o }
	return sendInParts(ctx, c.warmup, ops, itself, func(part []op.Op) error { return c.transact(ctx, part, b.Bytes) })
}

// transact halves a transaction that finds no room. Over several groups, it needs room for the old and the new contents at once.
func (c *preparedCommitter) transact(ctx context.Context, ops []op.Op, bytes int) error {
	res, err := c.sender.send(ctx, txnop.Txn{Then: ops}, bytes)
	if !errors.Is(err, op.ErrOutOfMemory) || len(ops) == 1 {
		c.outcome(ops, res.Results, err)
		return err
	}
	if err := c.transact(ctx, ops[:len(ops)/2], bytes); err != nil {
		return err
	}
	return c.transact(ctx, ops[len(ops)/2:], bytes)
}

func (c *preparedCommitter) commitInPieces(ctx context.Context, o op.Replace, b Prepared) error {
	c.uploading.Lock()
	defer c.uploading.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	err := c.upload(ctx, o, b.Piece)
	if err == nil {
		var res op.Result
		res, err = c.sender.send(ctx, o, b.Bytes)
		c.outcome([]op.Op{o}, []op.Result{res}, err)
	}
	if err != nil {
		c.discard(ctx, o)
		return fmt.Errorf("%s: %w", Describe(o.Key), err)
	}
	return nil
}

// discard removes the pieces of a key, also after ctx has ended.
func (c *preparedCommitter) discard(ctx context.Context, o op.Replace) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	_ = c.upload(ctx, o, func(uint64) ([]byte, error) { return nil, nil }) // otherwise they expire
}

func (c *preparedCommitter) upload(ctx context.Context, o op.Replace, read func(number uint64) ([]byte, error)) error {
	uploads, healthy := errgroup.WithContext(context.WithoutCancel(ctx))
	uploads.SetLimit(piecesInFlight)
	for number := uint64(0); number < o.Pieces && healthy.Err() == nil; number++ {
		uploads.Go(func() error {
			piece, err := read(number)
			if err == nil {
				_, err = c.sender.send(ctx, op.Upload{Key: o.Key, Number: number, Piece: piece}, len(piece))
			}
			return err
		})
	}
	err := uploads.Wait()
	if errors.Is(err, op.ErrUnknownOutcome) { // pieces alone have no effect
		return &op.Error{Kind: op.KindUnavailable, Message: "its upload got no answer", Cause: ctx.Err()}
	}
	return err
}
