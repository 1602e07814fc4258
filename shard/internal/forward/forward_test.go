package forward

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// scriptedPeers answers forwarded requests with results, errors or raw bytes, one
// after the other, the last one for ever.
type scriptedPeers struct {
	peercall.Network // only Call is used

	script []any
	asked  []string
}

func (p *scriptedPeers) Call(ctx context.Context, node string, request []byte) ([]byte, error) {
	if peercall.Kind(request[0]) != peercall.Serve {
		return nil, peercall.ErrNotMember
	}
	if _, err := opcodec.DecodeRequest(request[1:]); err != nil {
		return nil, err
	}
	p.asked = append(p.asked, node)
	next := p.script[0]
	if len(p.script) > 1 {
		p.script = p.script[1:]
	}
	switch next := next.(type) {
	case silence:
		<-ctx.Done()
		return nil, ctx.Err()
	case op.Result:
		return next.AppendTo(nil), nil
	case []byte:
		return next, nil
	default:
		return nil, next.(error)
	}
}

// silence is no answer, for as long as the caller waits.
type silence struct{}

type undelivered struct{ error }

func (undelivered) NotHandled() bool { return true }

var errUnsent = undelivered{errors.New("no connection")}

// told is a Replier that keeps the result.
type told chan op.Result

func (c told) Reply(res op.Result) { c <- res }

// TestForwardSaysWhetherSomethingHappened, and within which time: where a repeat does no harm, there
// is time left to ask another node.
func TestForwardSaysWhetherSomethingHappened(t *testing.T) {
	t.Parallel()
	read := op.Request{Op: op.Get{Key: []byte("k")}}
	write := op.Request{Op: op.Add{Key: []byte("k"), Delta: 1}}
	inSession := op.Request{Op: write.Op, Session: 1, Sequence: 1}
	for name, tc := range map[string]struct {
		req    op.Request
		answer any
		want   error // nil: done
		took   time.Duration
	}{
		"done":                                 {write, op.Result{Number: 1}, nil, 0},
		"not delivered":                        {write, errUnsent, op.ErrUnavailable, 0},
		"a write without an answer":            {write, errors.New("connection lost"), op.ErrUnknownOutcome, 0},
		"a write with a garbled answer":        {write, []byte{1}, op.ErrUnknownOutcome, 0},
		"a read without an answer":             {read, errors.New("connection lost"), op.ErrUnavailable, 0},
		"a read of a silent node":              {read, silence{}, op.ErrUnavailable, 2 * time.Second},
		"a write in a session to a silent one": {inSession, silence{}, op.ErrUnknownOutcome, leaderTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := forwarderOver(t, &scriptedPeers{script: []any{tc.answer}})
				start := time.Now()
				res := f.Forward(t.Context(), "n1", tc.req)
				if tc.want == nil && res.Err != nil || tc.want != nil && (!errors.Is(res.Err, tc.want) || res.Err.Node != "n1") {
					t.Errorf("%+v, want %v of n1", res, tc.want)
				}
				if took := time.Since(start); took != tc.took {
					t.Errorf("it took %v, want %v", took, tc.took)
				}
			})
		})
	}
}

// batchPeers answers write batches with a function of their writes.
type batchPeers struct {
	scriptedPeers
	answer func(ctx context.Context, writes [][]byte) ([]byte, error)
}

func (p *batchPeers) Call(ctx context.Context, _ string, request []byte) ([]byte, error) {
	_, batch, err := peercall.OpenTimed(request[1:], 0)
	if err != nil {
		return nil, err
	}
	writes, err := peercall.SplitParts(batch)
	if err != nil {
		return nil, err
	}
	return p.answer(ctx, writes)
}

func forwarderOver(t *testing.T, network peercall.Network) *Forwarder {
	peers := peercall.New(peercall.Config{Clock: func() int64 { return 0 }})
	peers.Connect(network)
	return New(Config{
		Context: t.Context(), Peers: peers, Background: new(tasks.Group),
		Leader: func(uint64) (string, context.Context) { return "", t.Context() },
	})
}

func batchForwarder(t *testing.T, answer func(context.Context, [][]byte) ([]byte, error)) *Forwarder {
	return forwarderOver(t, &batchPeers{answer: answer})
}

func TestOneRequestTooManyIsRefused(t *testing.T) {
	t.Parallel()
	f := forwarderOver(t, nil)
	f.serving.Add(MaxCalls)
	req := op.Request{Op: op.Get{Key: []byte("k")}}
	b, err := f.ServeCall(t.Context(), req.AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	if res, err := op.DecodeResult(b); err != nil || res.Err == nil || res.Err.Kind != op.KindUnavailable {
		t.Errorf("%+v, %v; want unavailable", res, err)
	}
}

func numbered(sequence int) op.Request {
	return op.Request{Op: op.Add{Key: []byte("k"), Delta: 1}, Session: 1, Sequence: uint64(sequence)}
}

// TestEachWriteOfABundleGetsItsOwnResult, and does not wait for another group: that of the odd numbers never answers.
func TestEachWriteOfABundleGetsItsOwnResult(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		f := batchForwarder(t, func(ctx context.Context, writes [][]byte) (b []byte, err error) {
			if len(writes) > batchWrites {
				t.Errorf("a bundle has %d writes", len(writes))
			}
			for _, write := range writes {
				req, _ := opcodec.DecodeRequest(write)
				if req.Sequence%2 == 1 {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				b = fields.AppendBytes(b, (&op.Result{Version: req.Sequence}).AppendTo(nil))
			}
			return b, nil
		})
		start := time.Now()
		answers := map[int]told{}
		for i := 1; i <= 10*batchWrites; i++ {
			if answers[i] = make(told, 1); !f.AddToBatch("n1", uint64(i%2), numbered(i), answers[i]) {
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
		if took := time.Since(start); took != timing.SilentNode {
			t.Errorf("it took %v, want %v", took, timing.SilentNode)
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
			f := batchForwarder(t, func(context.Context, [][]byte) ([]byte, error) { return tc.answer, tc.err })
			answer := make(told, 1)
			f.AddToBatch("n1", 1, numbered(1), answer)
			if res := <-answer; !res.Err.Is(tc.want) || res.Err.Node != "n1" {
				t.Errorf("got %+v, want %v of n1", res, tc.want)
			}
		})
	}
}

func TestSomeWritesAreForwardedAlone(t *testing.T) {
	t.Parallel()
	f := batchForwarder(t, nil)
	if f.AddToBatch("n1", 1, op.Request{Raw: make([]byte, batchBytes+1)}, nil) {
		t.Error("a large write is in a bundle")
	}
}

func TestBundlesOfOthersAreBounded(t *testing.T) {
	t.Parallel()
	f, req := batchForwarder(t, nil), numbered(1)
	one := fields.AppendBytes(nil, req.AppendTo(nil))
	for want, body := range map[string][]byte{
		"0 writes":   nil,
		"257 writes": bytes.Repeat(one, batchWrites+1),
		"the limit":  make([]byte, 1<<20),
		"shorter":    one[:4],
	} {
		if _, err := f.ServeBatch(t.Context(), body); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// TestResultsThatDoNotFitAreUnknown: the writes are done, so nobody may take them for refused.
func TestResultsThatDoNotFitAreUnknown(t *testing.T) {
	t.Parallel()
	all := newBatchResults(2)
	for i := range all.each {
		all.each[i].Reply(op.Result{Value: make([]byte, 2*peercall.MaxAnswerBytes)})
	}
	<-all.complete
	parts, _ := peercall.SplitParts(all.encode())
	first, _ := op.DecodeResult(parts[0])
	second, _ := op.DecodeResult(parts[1])
	if len(first.Value) != 2*peercall.MaxAnswerBytes || !second.Err.Is(op.ErrUnknownOutcome) {
		t.Errorf("got %d bytes and %v, want the whole first result and an unknown outcome", len(first.Value), second.Err)
	}
}
