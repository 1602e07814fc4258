package caller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// forwarder is a node, n4, without a replica of the only group. The other nodes answer its requests
// with results, one after the other, the last one for ever.
type forwarder struct {
	script
	sessions bool // the group takes them
	results  []op.Result
	asked    []string
	bundled  int
}

func (f *forwarder) Forward(ctx context.Context, node string, req op.Request) op.Result {
	if req.Op.Code() == op.CodeOpenSessionFor {
		if f.sessions {
			return op.Result{Number: 1, Index: 1}
		}
		return op.Result{Err: op.Unavailable("there are too many"), Index: 1}
	}
	f.asked = append(f.asked, node)
	res := f.results[0]
	if len(f.results) > 1 {
		f.results = f.results[1:]
	}
	if res.Err != nil && res.Err.Node == "itself" {
		err := *res.Err
		err.Node = node
		res.Err = &err
	}
	return res
}

func (f *forwarder) Bundle(node string, _ uint64, req op.Request, reply op.Replier) bool {
	f.bundled++
	go reply.Reply(f.Forward(context.Background(), node, req))
	return true
}

func TestOutcomesOfForwardedRequests(t *testing.T) {
	t.Parallel()
	var (
		done        = op.Result{Number: 1}
		unavailable = op.Fail(op.Unavailable("not now"))
		unknown     = op.Fail(op.UnknownOutcome("who knows"))
		ended       = op.Fail(&op.Error{Kind: op.KindSessionEnded})
		conflict    = op.Result{Err: &op.Error{Kind: op.KindConflict}, Index: 1}
		noRoom      = op.Fail(&op.Error{Kind: op.KindOutOfMemory, Field: op.FieldSession})
		toN2        = op.Fail(&op.Error{Kind: op.KindWrongNode, Node: "n2"})
		toNobody    = op.Fail(&op.Error{Kind: op.KindWrongNode})
		unsent      = op.Fail(&op.Error{Kind: op.KindUnavailable, Node: "itself"})
		lost        = op.Fail(&op.Error{Kind: op.KindUnknown, Node: "itself"})

		read, write = op.Get{Key: []byte("k")}, addTo("k")
	)
	for name, tc := range map[string]struct {
		o        op.Op
		sessions bool
		results  []op.Result
		want     error // nil: done
		asked    int   // 0: again and again, until the time is over
	}{
		"done":                                {write, false, []op.Result{done}, nil, 1},
		"refused for good":                    {write, false, []op.Result{conflict}, op.ErrRefused, 1},
		"refused for now":                     {write, false, []op.Result{unavailable, unavailable, done}, nil, 3},
		"refused for ever":                    {write, false, []op.Result{unavailable}, op.ErrUnavailable, 0},
		"sent on":                             {write, false, []op.Result{toN2, done}, nil, 2},
		"sent in circles":                     {write, false, []op.Result{toN2}, op.ErrUnavailable, 0},
		"sent to nobody":                      {write, false, []op.Result{toNobody, done}, nil, 2},
		"not delivered":                       {write, false, []op.Result{unsent, done}, nil, 2},
		"unknown":                             {write, false, []op.Result{unknown}, op.ErrUnknownOutcome, 1},
		"without an answer":                   {write, false, []op.Result{lost}, op.ErrUnknownOutcome, 1},
		"a read without an answer":            {read, false, []op.Result{unsent, done}, nil, 2},
		"in a session, unknown":               {write, true, []op.Result{unknown, lost, done}, nil, 3},
		"in a session, done":                  {write, true, []op.Result{done}, nil, 1},
		"in a session, sent on":               {write, true, []op.Result{toN2, done}, nil, 2},
		"in a session, never delivered":       {write, true, []op.Result{unsent}, op.ErrUnavailable, 0},
		"in a session, without an answer":     {write, true, []op.Result{lost, unsent}, op.ErrUnknownOutcome, 0},
		"in a session, unknown for ever":      {write, true, []op.Result{unknown, unavailable}, op.ErrUnknownOutcome, 0},
		"in a session that ended when asked":  {write, true, []op.Result{unknown, ended}, op.ErrUnknownOutcome, 2},
		"in a session, refused when repeated": {write, true, []op.Result{unknown, conflict}, op.ErrRefused, 2},
		"an earlier try may find room":        {write, true, []op.Result{unknown, noRoom, done}, nil, 3},
		"without room for ever":               {write, true, []op.Result{unknown, noRoom}, op.ErrUnknownOutcome, 0},
	} {
		for _, started := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, started %v", name, started), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					n := &forwarder{sessions: tc.sessions, results: []op.Result{done}}
					c := within(t, n, 10*time.Second)
					c.Do(t.Context(), write, Options{}) // opens the session
					n.results, n.asked = tc.results, nil
					start, answer := time.Now(), make(resultChan, 1)
					if started {
						c.Start(tc.o, Options{}, answer)
					} else {
						answer <- c.Do(t.Context(), tc.o, Options{})
					}
					res := <-answer
					if want := started && tc.sessions; n.bundled > 1 || (n.bundled == 1) != want {
						t.Errorf("%d attempts were in a bundle; want one: %v", n.bundled, want)
					}
					if tc.want == nil && (res.Err != nil || res.Number != 1) || tc.want != nil && !errors.Is(res.Err, tc.want) {
						t.Errorf("got %+v, want %v", res, tc.want)
					}
					switch took := time.Since(start); {
					case tc.asked == 0 && (len(n.asked) < 20 || len(n.asked) > 1000 || took != 10*time.Second):
						t.Errorf("asked %d times in %v; want often, but with pauses, for 10 s", len(n.asked), took)
					case tc.asked != 0 && len(n.asked) != tc.asked:
						t.Errorf("asked %v, want %d", n.asked, tc.asked)
					}
				})
			})
		}
	}
}

func TestARequestTriesAllReplicasOfItsGroup(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &forwarder{results: []op.Result{op.Fail(&op.Error{Kind: op.KindUnavailable, Node: "itself"})}}
		c := within(t, n, time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		c.Do(ctx, op.Get{Key: []byte("k")}, Options{})
		for _, id := range []string{"n1", "n2", "n3"} {
			if !slices.Contains(n.asked, id) {
				t.Errorf("%s was not asked", id)
			}
		}
	})
}

func TestCallsEndWithTheirCaller(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := within(t, &forwarder{results: []op.Result{op.Fail(op.Unavailable("not now"))}}, time.Minute)
		time.AfterFunc(time.Second, func() { _ = c.Close() })
		start := time.Now()
		if res := c.Do(t.Context(), op.Get{Key: []byte("k")}, Options{}); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Errorf("got %+v, want unavailable", res)
		}
		if took := time.Since(start); took != time.Second {
			t.Errorf("it went on for %v after the caller's end", took-time.Second)
		}
	})
}

// hanging is a forwarder whose first node never answers.
type hanging struct{ forwarder }

func (h *hanging) Forward(ctx context.Context, node string, req op.Request) op.Result {
	res := h.forwarder.Forward(ctx, node, req)
	if len(h.asked) == 1 {
		<-ctx.Done()
		return op.Fail(&op.Error{Kind: op.KindUnknown, Node: node, Message: "no answer"})
	}
	return res
}

// TestASilentNodeIsNotWaitedForLong: after 100 ms another one is asked, if the operation can be repeated.
func TestASilentNodeIsNotWaitedForLong(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		o        op.Op
		sessions bool
		took     time.Duration
	}{
		"a read":                    {op.Get{Key: []byte("k")}, false, silentTime},
		"a write in a session":      {addTo("k"), true, silentTime},
		"a write without a session": {addTo("k"), false, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n := &hanging{forwarder{sessions: tc.sessions, results: []op.Result{{Number: 1}}}}
				c := within(t, n, 10*time.Second)
				start := time.Now()
				res := c.Do(t.Context(), tc.o, Options{})
				took := time.Since(start) // with a short pause
				if done := res.Err == nil; took < tc.took || took > tc.took+silentTime/2 || done != (tc.took == silentTime) {
					t.Errorf("%+v after %v, want an outcome after %v", res, took, tc.took)
				}
			})
		})
	}
}
