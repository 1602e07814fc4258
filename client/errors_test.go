package client

import (
	"context"
	"errors"
	"testing"

	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

func TestTheCauseOfAContextIsNoOutcome(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	c := answering(t, func(sending context.Context, _ op.Op) op.Result {
		cancel(notHeld("l", 1)) // as WithLock does
		<-sending.Done()
		return op.Result{}
	})
	for _, err := range []error{c.Counter("k").Add(ctx, 1), cacheaside.GaveUp(ctx)} {
		if errors.Is(err, ErrRefused) || !errors.Is(err, context.Canceled) {
			t.Errorf("err = %v; want it to match context.Canceled, and not ErrRefused", err)
		}
	}
}

func TestATransactionUnderALockIsResolvedAsOne(t *testing.T) {
	o := txnop.Fenced{Name: []byte("l"), Token: 1, Op: txnop.Txn{Then: []op.Op{op.Delete{Key: []byte("k")}}}}
	ticket := Ticket{Cluster: "c", Group: 1, Session: 1, Sequence: 1, Operation: op.Append(nil, o)}
	for _, met := range []bool{true, false} {
		if r, err := answering(t, always(op.Result{Unmet: !met})).Resolve(t.Context(), ticket); err != nil || r.Txn.Met != met {
			t.Errorf("Met = %v, err = %v; want %v", r.Txn.Met, err, met)
		}
	}
}

func TestANearCacheTellsThatItIsForbidden(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), silence)
		defer cancel()
		if _, err := answering(t, always(op.Fail(&op.Error{Kind: op.KindForbidden}))).Near(ctx); !errors.Is(err, op.ErrForbidden) {
			t.Errorf("err = %v, want %v", err, op.ErrForbidden)
		}
	})
}

func TestAReceiptWithAWrongSlotIsRefused(t *testing.T) {
	forged := sealed.Seal(receiptPrefix, receipt{Group: "g", Parts: []receiptPart{{Slot: op.Slots}}})
	if err := answering(t, nil).OutboxAt("o").Settle(t.Context(), forged); !errors.Is(err, ErrRefused) {
		t.Errorf("err = %v, want %v", err, ErrRefused)
	}
}
