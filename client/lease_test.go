package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

func TestLostComesBeforeTheLeaseEnds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := answering(t, always(op.Fail(op.Unavailable("no leader"))))
		g := Grant{1, time.Now().Add(time.Minute)}
		<-c.keep("l", g, time.Minute).Lost()
		if left := time.Until(g.Until); left < 3*time.Second {
			t.Errorf("%v of the lease are left, want 3s for clocks that differ", left)
		}
	})
}

func TestALockThatCameLateIsRenewedAtOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := answering(t, always(op.Result{Found: true})).keep("l", Grant{1, time.Now().Add(20 * time.Second)}, time.Minute)
		select {
		case <-l.Lost():
			t.Error("the lock is lost, although the cluster answers")
		case <-time.After(time.Hour):
		}
	})
}

func renewed(l *Lock) bool {
	select {
	case <-l.ended:
		return false
	default:
		return true
	}
}

func TestAPanicGivesTheLockBack(t *testing.T) {
	var held *Lock
	defer func() {
		if recover() == nil || renewed(held) {
			t.Error("want the panic, and no more renewals")
		}
	}()
	_ = answering(t, always(op.Result{Found: true, Version: 1})).WithLock(t.Context(), "l", func(_ context.Context, l *Lock) error {
		held = l
		panic("of a handler")
	})
}

func TestAWorkThatCannotBeFinishedIsNotRenewed(t *testing.T) {
	c := answering(t, always(op.Fail(op.Invalid("value", "is too long"))))
	w := c.Claimed("w", 1, nil, time.Hour)
	w.lock = c.keep(w.key, Grant{1, time.Now().Add(time.Hour)}, time.Hour)
	if err := w.Complete(t.Context(), nil); err == nil || renewed(w.lock) {
		t.Errorf("err = %v, renewed: %v; want an error, and no more renewals", err, renewed(w.lock))
	}
}

func TestAWorkOfAnotherRequestIsNotTakenOver(t *testing.T) {
	other := new(Client).Claimed("w", 0, []byte("other"), time.Hour).record(workDone, nil)
	w := answering(t, always(op.Result{Found: true, Version: 1, Value: other})).Claimed("w", 0, []byte("mine"), time.Hour)
	if err := w.resume(t.Context(), nil); !errors.Is(err, ErrOtherRequest) {
		t.Errorf("err = %v, want %v", err, ErrOtherRequest)
	}
}

func TestACandidateWithALongNameIsRefused(t *testing.T) {
	c := answering(t, always(op.Fail(op.Invalid("node", "was asked"))))
	if _, err := c.Campaign(t.Context(), "e", strings.Repeat("n", op.MaxOwner+1)); err == nil || !strings.HasPrefix(err.Error(), "owner") {
		t.Errorf("err = %v, want one about the owner", err)
	}
}

func TestALockThatIsFreeAgainWasBusy(t *testing.T) {
	c := answering(t, func(_ context.Context, o op.Op) op.Result {
		if o.Code() == op.CodeTxn {
			return op.Fail(&op.Error{Kind: op.KindConflict, Field: "cond"})
		}
		return op.Result{}
	})
	if _, err := c.ReserveAll(t.Context(), []string{"a", "b"}, time.Minute); !errors.Is(err, ErrBusy) {
		t.Errorf("err = %v, want %v", err, ErrBusy)
	}
}

func TestAPartThatIsLeftDuringARenewalIsReported(t *testing.T) {
	p := &eventPart{token: 1}
	c := answering(t, func(context.Context, op.Op) op.Result {
		p.enter(partLeft)
		return op.Result{Items: []op.Item{{Found: true, Version: 1}}}
	})
	if err := c.OutboxAt("o").claim(t.Context(), "g", []*eventPart{p}, time.Minute); err != nil || p.state != partLeft {
		t.Errorf("err = %v, state %d; want state %d", err, p.state, partLeft)
	}
}
