package shard

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// bundlePeers answers bundles with a function of their writes.
type bundlePeers struct {
	scriptedPeers
	answer func(ctx context.Context, writes [][]byte) ([]byte, error)
}

func (p *bundlePeers) Call(ctx context.Context, _ string, request []byte) ([]byte, error) {
	writes, err := splitParts(request[1:])
	if err != nil {
		return nil, err
	}
	return p.answer(ctx, writes)
}

func newForwarder(t *testing.T, answer func(context.Context, [][]byte) ([]byte, error)) *forwarder {
	m := &placement.Map{FeatureLevel: op.Bundles}
	return &forwarder{
		ctx: t.Context(), peers: &peerClient{&bundlePeers{answer: answer}}, background: new(tasks.Group),
		current: func() *placement.Map { return m }, batches: bundles{open: map[destination]*bundle{}},
	}
}

func numbered(sequence int) op.Request {
	return op.Request{Op: op.Add{Key: []byte("k"), Delta: 1}, Session: 1, Sequence: uint64(sequence)}
}

// TestEachWriteOfABundleGetsItsOwnResult, and does not wait for another group: that of the odd numbers never answers.
func TestEachWriteOfABundleGetsItsOwnResult(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		f := newForwarder(t, func(ctx context.Context, writes [][]byte) (b []byte, err error) {
			if len(writes) > bundleWrites {
				t.Errorf("a bundle has %d writes", len(writes))
			}
			for _, write := range writes {
				req, _ := op.DecodeRequest(write)
				if req.Sequence%2 == 1 {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				b = appendPart(b, (&op.Result{Version: req.Sequence}).AppendTo(nil))
			}
			return b, nil
		})
		start := time.Now()
		answers := map[int]told{}
		for i := 1; i <= 10*bundleWrites; i++ {
			if answers[i] = make(told, 1); !f.addToBatch("n1", uint64(i%2), numbered(i), answers[i]) {
				t.Fatalf("write %d was not sent", i)
			}
		}
		for i, answer := range answers {
			switch res := <-answer; {
			case i%2 == 0 && res.Version != uint64(i):
				t.Errorf("write %d got %+v", i, res)
			case i%2 == 1 && !(res.Err.Is(op.ErrUnknownOutcome) && errors.Is(res.Err, context.DeadlineExceeded)):
				t.Errorf("write %d got %+v, want an unknown outcome at the deadline", i, res)
			}
		}
		if took := time.Since(start); took != silentTime {
			t.Errorf("it took %v, want %v", took, silentTime)
		}
	})
}

func TestABundleSaysWhetherSomethingHappened(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		answer    []byte
		err, want error
	}{
		"not delivered":    {nil, errUnsent, op.ErrUnavailable},
		"no answer":        {nil, errors.New("connection lost"), op.ErrUnknownOutcome},
		"too few results":  {nil, nil, op.ErrUnknownOutcome},
		"a garbled result": {[]byte{1, 1}, nil, op.ErrUnknownOutcome},
	} {
		t.Run(name, func(t *testing.T) {
			f := newForwarder(t, func(context.Context, [][]byte) ([]byte, error) { return tc.answer, tc.err })
			answer := make(told, 1)
			f.addToBatch("n1", 1, numbered(1), answer)
			if res := <-answer; !res.Err.Is(tc.want) || res.Err.Node != "n1" {
				t.Errorf("got %+v, want %v of n1", res, tc.want)
			}
		})
	}
}

func TestSomeWritesAreForwardedAlone(t *testing.T) {
	t.Parallel()
	f := newForwarder(t, nil)
	if f.addToBatch("n1", 1, op.Request{Raw: make([]byte, bundleBytes+1)}, nil) {
		t.Error("a large write is in a bundle")
	}
	f.current().FeatureLevel--
	if f.addToBatch("n1", 1, numbered(1), nil) {
		t.Error("a bundle goes to a node that may not know bundles")
	}
}

func TestBundlesOfOthersAreBounded(t *testing.T) {
	t.Parallel()
	f, req := newForwarder(t, nil), numbered(1)
	one := appendPart(nil, req.AppendTo(nil))
	for want, body := range map[string][]byte{
		"0 writes":   nil,
		"257 writes": bytes.Repeat(one, bundleWrites+1),
		"the limit":  make([]byte, 1<<20),
		"shorter":    one[:4],
	} {
		if _, err := f.serveBatch(t.Context(), body); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// TestResultsThatDoNotFitAreUnknown: the writes are done, so nobody may take them for refused.
func TestResultsThatDoNotFitAreUnknown(t *testing.T) {
	t.Parallel()
	all := newBundleResults(2)
	for i := range all.each {
		all.each[i].Reply(op.Result{Value: make([]byte, 2*answerBytes)})
	}
	<-all.complete
	parts, _ := splitParts(all.encode())
	first, _ := op.DecodeResult(parts[0])
	second, _ := op.DecodeResult(parts[1])
	if len(first.Value) != 2*answerBytes || !second.Err.Is(op.ErrUnknownOutcome) {
		t.Errorf("got %d bytes and %v, want the whole first result and an unknown outcome", len(first.Value), second.Err)
	}
}
