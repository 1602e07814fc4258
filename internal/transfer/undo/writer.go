package undo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/transfer"
	"github.com/ringraft/ringraft/op"
)

const (
	// Other clients' writes wait behind the batches and pieces that are on their way.
	batchesInFlight = 4
	piecesInFlight  = 4
	// A request may take requestTimeout, which outlasts a failover, and timePerPiece for each piece that it applies.
	requestTimeout = 30 * time.Second
	timePerPiece   = 100 * time.Millisecond
	// discardTimeout bounds the removal of pieces after a failure.
	discardTimeout = 5 * time.Second
)

// ask sends one request. A read shows all acknowledged writes.
func ask(ctx context.Context, c *client.Client, o op.Op, extra time.Duration) (op.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout+extra)
	defer cancel()
	return c.Ask(ctx, o, client.Fresh)
}

// writer sends batches, and counts their outcomes.
type writer struct {
	client   *client.Client
	spool    *spool
	progress func(keys int)

	uploading sync.Mutex // nodes hold pieces beyond their limit, so only one key has some at a time

	mu     sync.Mutex
	counts Counts
	doubt  error // an unknown outcome
}

// writeAll begins no batch after a failure. It lets those finish that are on their way, so that their outcomes are known.
func (w *writer) writeAll(ctx context.Context, batches []batch) error {
	writes, healthy := errgroup.WithContext(ctx)
	writes.SetLimit(batchesInFlight)
	for _, b := range batches {
		writes.Go(func() error {
			switch {
			case healthy.Err() != nil:
				return healthy.Err()
			case b.large != nil:
				return w.writeLarge(ctx, *b.large, b.parts[0])
			}
			return w.writeBatch(ctx, b)
		})
	}
	err := writes.Wait()
	if w.doubt != nil {
		return fmt.Errorf("%d more keys may or may not have changed: %w", w.counts.Unknown, w.doubt)
	}
	return err
}

func (w *writer) writeBatch(ctx context.Context, b batch) error {
	var ops []op.Op
	for _, part := range b.parts {
		encoded, err := w.spool.read(part)
		if err != nil {
			return err
		}
		txn, err := op.Decode(encoded)
		if err != nil {
			return fmt.Errorf("reading the plan: %w", err)
		}
		ops = append(ops, txn.(op.Txn).Then...)
	}
	return w.commit(ctx, ops)
}

// commit halves a transaction that finds no room. Over several groups, it needs room for the old and the new contents at once.
func (w *writer) commit(ctx context.Context, ops []op.Op) error {
	res, err := ask(ctx, w.client, op.Txn{Then: ops}, 0)
	if !errors.Is(err, client.ErrOutOfMemory) || len(ops) == 1 {
		w.record(ops, res.Results, err)
		return err
	}
	if err := w.commit(ctx, ops[:len(ops)/2]); err != nil {
		return err
	}
	return w.commit(ctx, ops[len(ops)/2:])
}

func (w *writer) writeLarge(ctx context.Context, o op.Replace, image extent) error {
	w.uploading.Lock()
	defer w.uploading.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	err := w.upload(ctx, o, image)
	if err == nil {
		var res op.Result
		res, err = ask(ctx, w.client, o, time.Duration(o.Pieces)*timePerPiece)
		w.record([]op.Op{o}, []op.Result{res}, err)
	}
	if err != nil {
		w.discard(ctx, o)
		return fmt.Errorf("%s: %w", transfer.Describe(o.Key), err)
	}
	return nil
}

func (w *writer) upload(ctx context.Context, o op.Replace, image extent) error {
	err := w.sendPieces(ctx, o, func(number uint64) ([]byte, error) {
		start := int64(number) * pieceBytes
		return w.spool.read(extent{image.offset + start, min(pieceBytes, image.size-start)})
	})
	if errors.Is(err, client.ErrUnknownOutcome) { // pieces alone have no effect
		return &op.Error{Kind: op.KindUnavailable, Message: "its upload got no answer", Cause: ctx.Err()}
	}
	return err
}

// discard removes the pieces of a key, also after ctx has ended.
func (w *writer) discard(ctx context.Context, o op.Replace) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	_ = w.sendPieces(ctx, o, func(uint64) ([]byte, error) { return nil, nil }) // otherwise they expire
}

func (w *writer) sendPieces(ctx context.Context, o op.Replace, read func(number uint64) ([]byte, error)) error {
	uploads, healthy := errgroup.WithContext(context.WithoutCancel(ctx))
	uploads.SetLimit(piecesInFlight)
	for number := uint64(0); number < o.Pieces && healthy.Err() == nil; number++ {
		uploads.Go(func() error {
			piece, err := read(number)
			if err == nil {
				_, err = ask(ctx, w.client, op.Upload{Key: o.Key, Number: number, Piece: piece}, 0)
			}
			return err
		})
	}
	return uploads.Wait()
}

// record counts the outcome of one request.
func (w *writer) record(ops []op.Op, results []op.Result, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		w.counts.Unknown += int64(len(ops))
		w.doubt = err
	case err == nil:
		for i := range results {
			w.countLocked(ops[i].(op.Replace), &results[i])
		}
		w.progress(len(ops))
	}
}

func (w *writer) countLocked(o op.Replace, res *op.Result) {
	expired := res.Number == op.ReplaceExpired
	removes := len(o.Image) == 0 && o.Pieces == 0
	switch {
	case res.Number == op.ReplaceLocked:
		w.counts.Locks++
	case res.Number == op.ReplacePresent:
		w.counts.Kept++
	case res.Found && (removes || expired):
		w.counts.Deleted++
	case expired:
		w.counts.Expired++
	case removes:
		w.counts.Unchanged++
	case res.Found:
		w.counts.Reverted++
	default:
		w.counts.Restored++
	}
}
