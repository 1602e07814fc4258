package caller

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestEveryWriteCountsOnce whatever becomes of its tries: each answer is the sum that the
// write has made.
func TestEveryWriteCountsOnce(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	n.meet = func(op.Request) outcome {
		switch rand.N(10) {
		case 0:
			return outcome{answer: op.KindUnknown}
		case 1:
			return outcome{lose: true, answer: op.KindUnknown}
		case 2:
			return outcome{lose: true, answer: []op.Kind{op.KindUnavailable, op.KindWrongNode, op.KindLocked}[rand.N(3)]}
		}
		return outcome{}
	}
	c := within(t, n, time.Minute)
	var wg sync.WaitGroup
	for caller := range 8 {
		wg.Go(func() {
			key := strconv.Itoa(caller)
			for i := range int64(200) {
				var res op.Result
				if i%2 == 0 {
					res = serve(c, addTo(key))
				} else {
					res = c.Do(t.Context(), addTo(key), Options{})
				}
				if res.Err != nil || res.Number != i+1 {
					t.Errorf("addition %d to %s: %+v, %v", i+1, key, res, res.Err)
					return
				}
			}
		})
	}
	wg.Wait()
	if opened := n.opened.Load(); opened > 10 { // 4 groups, and openings without an answer
		t.Errorf("%d sessions were opened, want few", opened)
	}
}

// TestARepeatedDeleteHasTheFirstAnswer, though the key is missing by then.
func TestARepeatedDeleteHasTheFirstAnswer(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := within(t, n, time.Minute)
	key := []byte("k")
	for range 100 { // so that the node answers from memory
		serve(c, op.Delete{Key: key})
		serve(c, op.Set{Key: key})
		lost := false
		n.meet = func(op.Request) outcome {
			if lost {
				return outcome{}
			}
			lost = true
			return outcome{answer: op.KindUnknown}
		}
		if res := serve(c, op.Delete{Key: key}); !res.Found {
			t.Fatalf("%+v, want the answer to the first try", res)
		}
		n.meet = nil
	}
}

// TestARefusedReadIsAskedElsewhere, and needs no session.
func TestARefusedReadIsAskedElsewhere(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := within(t, n, 5*time.Second)
	serve(c, addTo("k"))
	tries := 0
	n.meet = func(req op.Request) outcome {
		if req.Session != 0 {
			t.Errorf("a read in session %d", req.Session)
		}
		if tries++; tries == 1 {
			return outcome{lose: true, answer: op.KindWrongNode}
		}
		return outcome{}
	}
	if res := serve(c, op.Get{Key: []byte("k")}); string(res.Value) != "1" || tries != 2 {
		t.Errorf("%+v after %d tries; want the value after two", res, tries)
	}
}

// TestASessionThatHasEndedGivesWay to another one, unless the write may have been done.
func TestASessionThatHasEndedGivesWay(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := within(t, n, time.Minute)
	writes := map[string]func() op.Result{
		"served": func() op.Result { return serve(c, addTo("k")) },
		"done":   func() op.Result { return c.Do(t.Context(), addTo("k"), Options{}) },
	}
	serve(c, addTo("k"))
	want := int64(1)
	for name, write := range writes {
		n.Advance(2 * sessionTTL)
		want++
		if res := write(); res.Err != nil || res.Number != want {
			t.Errorf("%s after a pause: %+v, %v; want %d", name, res, res.Err, want)
		}
		lost := false
		n.meet = func(op.Request) outcome {
			if lost {
				return outcome{}
			}
			lost = true
			n.Advance(2 * sessionTTL)
			return outcome{lose: true, answer: op.KindUnknown}
		}
		if res := write(); !errors.Is(res.Err, op.ErrUnknownOutcome) {
			t.Errorf("%s in a session that ended after a try: %+v, %v; want unknown", name, res, res.Err)
		}
		n.meet = nil
	}
}

// TestWhatWasGivenUpDoesNotHappenLate: a try that arrives after the next write has been
// done does nothing.
func TestWhatWasGivenUpDoesNotHappenLate(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := within(t, n, time.Minute)
	serve(c, addTo("k"))
	var late op.Request
	n.meet = func(req op.Request) outcome {
		late = req
		late.Raw = bytes.Clone(req.Raw)
		return outcome{lose: true, answer: op.KindUnknown}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if res := c.Do(ctx, addTo("k"), Options{}); !errors.Is(res.Err, op.ErrUnknownOutcome) {
		t.Fatalf("%+v, %v; want unknown", res, res.Err)
	}
	n.meet = nil
	for want := range int64(3) {
		if res := serve(c, addTo("k")); res.Number != want+2 {
			t.Errorf("%+v, %v; want %d", res, res.Err, want+2)
		}
		if res := n.try(late); !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("the late try: %+v; want a refusal", res)
		}
	}
}

// TestWithoutRoomForASessionWritesAreTriedOnce, and sessions are not asked for each time.
func TestWithoutRoomForASessionWritesAreTriedOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var opened, tries int
		unknown := false
		n := script(func(_ context.Context, req op.Request) op.Result {
			switch {
			case req.Op.Code() == op.CodeOpenSessionFor:
				opened++
				return op.Result{Err: op.Unavailable("there are too many"), Index: 7}
			case req.Session != 0:
				t.Errorf("a write in session %d, which there is none", req.Session)
			case unknown:
				tries++
				return op.Fail(op.UnknownOutcome("lost"))
			}
			return op.Result{Number: 1}
		})
		c := within(t, n, 5*time.Second)
		for range 100 {
			if res := serve(c, addTo("k")); res.Err != nil {
				t.Fatal(res.Err)
			}
		}
		unknown = true
		if res := serve(c, addTo("k")); !errors.Is(res.Err, op.ErrUnknownOutcome) || tries != 1 {
			t.Errorf("%+v after %d tries; want unknown after one", res, tries)
		}
		if opened != 1 {
			t.Errorf("a session was asked for %d times, want once", opened)
		}
		time.Sleep(refusedFor)
		serve(c, addTo("k"))
		if opened != 2 {
			t.Errorf("a session was asked for %d times, want once more after a while", opened)
		}
	})
}

// TestTheDeadlineCountsFromTheStart, and tells what is known of the write then.
func TestTheDeadlineCountsFromTheStart(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		first op.Kind // the answer to the first try; the others get none until the deadline
		rest  op.Kind
		want  error
	}{
		"refused":                     {op.KindUnavailable, op.KindUnavailable, op.ErrUnavailable},
		"perhaps done":                {op.KindUnknown, op.KindUnknown, op.ErrUnknownOutcome},
		"perhaps done, then refused":  {op.KindUnknown, op.KindUnavailable, op.ErrUnknownOutcome},
		"perhaps done, then no room":  {op.KindUnknown, op.KindOutOfMemory, op.ErrUnknownOutcome},
		"perhaps done, session ended": {op.KindUnknown, op.KindSessionEnded, op.ErrUnknownOutcome},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				tries := 0
				var end time.Time
				c := within(t, script(func(_ context.Context, req op.Request) op.Result {
					if req.Op.Code() == op.CodeOpenSessionFor {
						return op.Result{Number: 1}
					}
					if tries++; tries <= 2 { // the second one is that which the test begins with
						time.Sleep(time.Second)
						if tries == 1 {
							return op.Result{}
						}
						return op.Fail(&op.Error{Kind: tc.first})
					}
					time.Sleep(time.Until(end))
					return op.Fail(&op.Error{Kind: tc.rest, Field: op.FieldSession})
				}), 5*time.Second)
				serve(c, addTo("k")) // opens the session
				start := time.Now()
				end = start.Add(5 * time.Second)
				res := serve(c, addTo("k"))
				if took := time.Since(start); !errors.Is(res.Err, tc.want) || took != 5*time.Second {
					t.Errorf("%+v after %v; want %v after 5 s", res.Err, took, tc.want)
				}
			})
		})
	}
}

// TestWithoutMemoryForItsAnswerAWriteIsDoneAllTheSame, but then it has no number.
func TestWithoutMemoryForItsAnswerAWriteIsDoneAllTheSame(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(c *Caller) op.Result{
		"served": func(c *Caller) op.Result { return serve(c, addTo("k")) },
		"done":   func(c *Caller) op.Result { return c.Do(context.Background(), addTo("k"), Options{}) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				full, unknown := false, false
				c := within(t, script(func(_ context.Context, req op.Request) op.Result {
					switch {
					case full && req.Session != 0:
						return op.Fail(&op.Error{Kind: op.KindOutOfMemory, Field: op.FieldSession})
					case full && unknown:
						return op.Fail(op.UnknownOutcome("lost"))
					}
					return op.Result{Number: 7}
				}), 5*time.Second)
				serve(c, addTo("k")) // opens the session
				full = true
				if res := write(c); res.Err != nil {
					t.Errorf("%v; want it done", res.Err)
				}
				unknown = true
				if res := write(c); !errors.Is(res.Err, op.ErrUnknownOutcome) {
					t.Errorf("%+v; want unknown, as it is not repeated", res)
				}
			})
		})
	}
}

// TestARefusalOfOneTryAloneIsAskedAboutAgain where an earlier try may have been done.
func TestARefusalOfOneTryAloneIsAskedAboutAgain(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		answers := []op.Result{
			{Number: 1}, {Number: 1}, // of the session, and the write that opens it
			op.Fail(op.UnknownOutcome("lost")),
			op.Fail(&op.Error{Kind: op.KindOutOfMemory, Field: op.FieldSession}),
			{Number: 2},
		}
		c := within(t, script(func(context.Context, op.Request) op.Result {
			next := answers[0]
			answers = answers[1:]
			return next
		}), 5*time.Second)
		serve(c, addTo("k"))
		if res := serve(c, addTo("k")); res.Number != 2 {
			t.Errorf("%+v, %v; want what the earlier try came to", res, res.Err)
		}
	})
}

// heldNode keeps the repliers of writes.
type heldNode struct {
	script
	held    []op.Replier
	through bool // requests are answered at once
}

func (n *heldNode) Answer(req op.Request, reply op.Replier) {
	if req.Op.Code() == op.CodeOpenSessionFor || n.through {
		reply.Reply(n.script(context.Background(), req))
		return
	}
	n.held = append(n.held, reply)
}

// TestWhenAllNumbersAreTakenAWriteWaits for one, also for one that does not come.
func TestWhenAllNumbersAreTakenAWriteWaits(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		opened := int64(0)
		n := &heldNode{}
		n.script = func(ctx context.Context, req op.Request) op.Result {
			if req.Op.Code() == op.CodeOpenSessionFor {
				opened++
				return op.Result{Number: opened}
			}
			return op.Result{Number: int64(req.Sequence)}
		}
		c := within(t, n, 5*time.Second)
		for i := range mostSessions { // one that has no free number at once opens a session
			n.through = true
			if res := serve(c, addTo("k")); res.Err != nil {
				t.Fatal(res.Err)
			}
			n.through = false
			for range op.MaxUnacknowledged {
				c.Start(addTo("k"), Options{}, make(resultChan, 1))
			}
			if opened != int64(i+1) {
				t.Fatalf("%d sessions, want %d", opened, i+1)
			}
		}
		if res := serve(c, addTo("k")); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Errorf("%+v; want unavailable when its time is over", res)
		}
		answer := make(resultChan, 1)
		c.Start(addTo("k"), Options{}, answer)
		synctest.Wait()
		n.through = true
		n.held[0].Reply(op.Result{})
		if res := <-answer; res.Err != nil {
			t.Errorf("%v; want it done under a number that has become free", res.Err)
		}
		for _, reply := range n.held[1:] {
			reply.Reply(op.Result{})
		}
		if opened != mostSessions {
			t.Errorf("%d sessions, want %d", opened, mostSessions)
		}
	})
}

// TestCloseAnswersWhatIsUnderWay, and what comes later.
func TestCloseAnswersWhatIsUnderWay(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := within(t, script(func(ctx context.Context, req op.Request) op.Result {
			<-ctx.Done()
			return op.Fail(op.Unavailable("%v", ctx.Err()))
		}), 5*time.Second)
		waiting, late := make(resultChan, 1), make(resultChan, 1)
		c.Start(addTo("k"), Options{}, waiting)
		synctest.Wait()
		for range 2 {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
		c.Start(addTo("k"), Options{}, late)
		for _, answer := range []resultChan{waiting, late} {
			if res := <-answer; !errors.Is(res.Err, op.ErrUnavailable) {
				t.Errorf("%+v; want unavailable", res)
			}
		}
	})
}

// largeNode answers every request with a large value, once it is told to.
type largeNode struct {
	script
	answer chan struct{}
}

func (n largeNode) Answer(_ op.Request, reply op.Replier) {
	go func() {
		<-n.answer
		reply.Reply(op.Result{Found: true, Value: make([]byte, 1<<20)})
	}()
}

// TestNoMemoryIsTakenForAnAnswerThatTheAskerCannotHold, nor is he asked once he has left.
func TestNoMemoryIsTakenForAnAnswerThatTheAskerCannotHold(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := largeNode{answer: make(chan struct{}, 1)}
		c := within(t, n, time.Minute)
		asked := 0
		opts := Options{Hold: func(n int) bool { asked += n; return false }}
		n.answer <- struct{}{}
		if res := c.Do(t.Context(), op.Get{Key: []byte("k")}, opts); !errors.Is(res.Err, op.ErrOutOfMemory) || res.Value != nil || asked != 1<<20 {
			t.Errorf("%v with %d bytes, after %d were asked for; want a refusal", res.Err, len(res.Value), asked)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if res := c.Do(ctx, op.Get{Key: []byte("k")}, opts); !errors.Is(res.Err, op.ErrUnavailable) {
			t.Errorf("%v; want unavailable", res.Err)
		}
		n.answer <- struct{}{}
		synctest.Wait()
		if asked != 1<<20 {
			t.Errorf("%d bytes were asked for, the last of them too late", asked)
		}
	})
}
