package caller

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/sys/backoff"
)

func TestRetryRules(t *testing.T) {
	for _, tc := range []struct {
		name   string
		call   func(context.Context, *Caller) error
		script []reply
		asked  []string // nil: until the time is over
		paused bool
		err    error
	}{
		{name: "done at once", call: set, script: []reply{done}, asked: []string{"n1"}},
		{name: "a named leader is asked at once", call: set,
			script: []reply{wrongNode("n3"), done}, asked: []string{"n1", "n3"}},
		{name: "without a name the next replica is", call: set,
			script: []reply{wrongNode(""), wrongNode(""), done}, asked: []string{"n1", "n2", "n3"}},
		{name: "a round without a leader ends in a pause", call: set,
			script: []reply{wrongNode(""), wrongNode(""), wrongNode(""), done}, asked: []string{"n1", "n2", "n3", "n1"}, paused: true},
		{name: "two nodes that name each other end in a pause", call: set,
			script: []reply{wrongNode("n2"), wrongNode("n1"), wrongNode("n2"), wrongNode("n1"), done},
			asked:  []string{"n1", "n2", "n1", "n2", "n1"}, paused: true},
		{name: "a busy node is left in peace for a while", call: set,
			script: []reply{busy, done}, asked: []string{"n1", "n2"}, paused: true},
		{name: "what was not sent goes to the next replica", call: add,
			script: []reply{notSent, done}, asked: []string{"n1", "n2"}},
		{name: "a write with unknown outcome is sent again", call: set,
			script: []reply{unknown, done}, asked: []string{"n1", "n2"}, paused: true},
		{name: "so is an add", call: add,
			script: []reply{unknown, done}, asked: []string{"n1", "n2"}, paused: true},
		{name: "so is a write whose connection broke, at once", call: add,
			script: []reply{wrongNode("n2"), lost, done}, asked: []string{"n1", "n2", "n3"}},
		{name: "a change of the cluster is not", call: setConfig,
			script: []reply{unknown, done}, asked: []string{"n1"}, err: op.ErrUnknownOutcome},
		{name: "nor is one whose connection broke", call: setConfig,
			script: []reply{lost, done}, asked: []string{"n1"}, err: op.ErrUnknownOutcome},
		{name: "a write whose session has ended goes into another one", call: add,
			script: []reply{sessionEnded, done}, asked: []string{"n1", "n1"}},
		{name: "also after refusals", call: add,
			script: []reply{busy, notSent, sessionEnded, done}, asked: []string{"n1", "n2", "n3", "n3"}, paused: true},
		{name: "but not if it may have been done in the one that has ended", call: add,
			script: []reply{lost, sessionEnded, done}, asked: []string{"n1", "n2"}, err: op.ErrUnknownOutcome},
		{name: "a read with unknown outcome is repeated", call: get,
			script: []reply{unknown, done}, asked: []string{"n1", "n2"}, paused: true},
		{name: "a read whose connection broke is repeated at once", call: get,
			script: []reply{lost, lost, done}, asked: []string{"n1", "n2", "n3"}},
		{name: "what breaks a rule is not repeated", call: get,
			script: []reply{answers(op.Invalid("key", "is bad")), done}, asked: []string{"n1"}, err: op.ErrRefused},
		{name: "nor what the connection finds too long", call: get,
			script: []reply{func(context.Context, op.Op) (op.Result, error) {
				return op.Result{}, op.Invalid("request", "is too long")
			}, done}, asked: []string{"n1"}, err: op.ErrRefused},
		{name: "nor a conflict", call: add,
			script: []reply{answers(&op.Error{Kind: op.KindConflict, Message: "no number"}), done}, asked: []string{"n1"}, err: op.ErrRefused},
		{name: "nor what has no room", call: set,
			script: []reply{answers(&op.Error{Kind: op.KindOutOfMemory, Message: "full"}), done}, asked: []string{"n1"}, err: op.ErrOutOfMemory},
		{name: "but it tells nothing of a try before it", call: add,
			script: []reply{lost, noRoom, done}, asked: []string{"n1", "n2", "n3"}, paused: true},
		{name: "nor does a node that finds it too long by now", call: add,
			script: []reply{lost, answers(op.Invalid("value", "is too long")), done}, asked: []string{"n1", "n2", "n3"}, paused: true},
		{name: "so the outcome stays unknown", call: add, script: []reply{lost, noRoom}, paused: true, err: op.ErrUnknownOutcome},
		{name: "while a kept answer settles it", call: add,
			script: []reply{lost, answers(&op.Error{Kind: op.KindOutOfMemory, Message: "full"}), done}, asked: []string{"n1", "n2"}, err: op.ErrOutOfMemory},
	} {
		t.Run(tc.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				s.follow(tc.script...)
				c := s.caller(t, Config{})
				start := time.Now()
				if err := tc.call(t.Context(), c); !errors.Is(err, tc.err) {
					t.Errorf("err = %v, want %v", err, tc.err)
				}
				if got := s.trail(); tc.asked != nil && !slices.Equal(got, tc.asked) {
					t.Errorf("asked %v, want %v", got, tc.asked)
				}
				if paused := time.Since(start) > 0; paused != tc.paused {
					t.Errorf("paused = %v, want %v", paused, tc.paused)
				}
			})
		})
	}
}

func TestQuestionsAboutTheClusterAreRepeatedAtAnotherNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(lost, func(context.Context, op.Op) (op.Result, error) {
			return op.Result{Detail: op.EncodeDetail([]clusterop.NodeStatus{})}, nil
		})
		c := s.caller(t, Config{})
		if err := do(t.Context(), c, clusterop.Status{All: true}); err != nil {
			t.Fatal(err)
		}
		if got := s.trail(); len(got) != 2 || got[0] != "n1" || got[1] == "n1" {
			t.Errorf("asked %v, want n1, which was met, and then another one", got)
		}
	})
}

func TestDeadlineWithoutEffectIsUnavailable(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(busy)
		c := s.caller(t, Config{RequestTimeout: 3 * time.Second})
		start := time.Now()
		err := set(t.Context(), c)
		if !errors.Is(err, op.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, op.ErrUnknownOutcome) {
			t.Errorf("err = %v, want unavailable by the deadline", err)
		}
		if got := time.Since(start); got != 3*time.Second {
			t.Errorf("gave up after %v, want RequestTimeout", got)
		}
		// Full jitter between 0 and 250 ms: 24 attempts on average.
		if n := len(s.trail()); n < 12 || n > 60 {
			t.Errorf("%d attempts in 3 s", n)
		}
	})
}

func TestCancelledCallReturnsAtOnce(t *testing.T) {
	for name, script := range map[string]reply{"waiting for an answer": silence, "pausing": busy} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				s.follow(script)
				c := s.caller(t, Config{Backoff: backoff.Backoff{Min: time.Hour, Max: time.Hour}, RequestTimeout: 9 * time.Hour})
				ctx, cancel := context.WithCancel(t.Context())
				errs := make(chan error)
				go func() { errs <- get(ctx, c) }()
				synctest.Wait()
				start := time.Now()
				cancel()
				err := <-errs
				if !errors.Is(err, context.Canceled) || !errors.Is(err, op.ErrUnavailable) {
					t.Errorf("err = %v, want canceled and unavailable", err)
				}
				if waited := time.Since(start); waited > 0 {
					t.Errorf("it took %v", waited)
				}
			})
		})
	}
}

func TestCopiesAreReadWhereTheyAre(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{})
		if err := do(t.Context(), c, clusterop.ReadSaved{Node: "n3", Name: "copy"}); err != nil {
			t.Fatal(err)
		}
		if got, want := s.trail(), []string{"n3"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestLocalReadsSpreadOverReplicas(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{})
		count := func() map[string]int {
			for range 300 {
				if err := read(t.Context(), c, op.Local); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // connections that the reads found missing
			}
			n := map[string]int{}
			for _, node := range s.trail() {
				n[node]++
			}
			s.asked = nil
			return n
		}
		for node, n := range count() {
			if n < 90 || n > 110 {
				t.Errorf("%d of 300 reads at %s", n, node)
			}
		}
		s.crash("n2")
		synctest.Wait()
		if n := count(); n["n2"] > 0 || n["n1"] < 100 || n["n3"] < 100 {
			t.Errorf("reads with n2 down: %v", n)
		}
	})
}

func TestLocalReadsDoNotWaitForADial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.set(s.mute, "n2", true)
		s.set(s.mute, "n3", true)
		c := s.caller(t, Config{})
		start := time.Now()
		for range 30 {
			if err := read(t.Context(), c, op.Local); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(start); waited > 0 {
			t.Errorf("it took %v", waited)
		}
	})
}

func TestLocalReadTriesAnotherReplica(t *testing.T) {
	for name, script := range map[string][]reply{
		"refused":           {wrongNode("n1"), busy, done},
		"connection broken": {lost, notSent, done},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newStage(t)
				s.follow(script...)
				c := s.caller(t, Config{})
				start := time.Now()
				if err := read(t.Context(), c, op.Local); err != nil {
					t.Fatal(err)
				}
				got := s.trail()
				slices.Sort(got)
				if !slices.Equal(got, []string{"n1", "n2", "n3"}) || time.Since(start) > 0 {
					t.Errorf("asked %v in %v, want each replica once without a pause", got, time.Since(start))
				}
			})
		})
	}
}

// TestNewerEpochRefreshesTheMap, and then calls that pause go on at once.
func TestNewerEpochRefreshesTheMap(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{Backoff: backoff.Backoff{Min: time.Hour, Max: time.Hour}, RequestTimeout: 9 * time.Hour})
		for _, p := range pools(c) { // so that no greeting tells the epoch
			if _, err := p.take(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		newer := s.cluster.WithNode(s.cluster.Nodes[0])
		newer.Epoch = 9
		var epochs []uint64
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			epochs = append(epochs, req.Epoch)
			if req.Epoch < 9 {
				return op.Fail(&op.Error{Kind: op.KindWrongNode, Message: "moved", Epoch: 9}), nil
			}
			return op.Result{}, nil
		}
		s.mu.Lock()
		s.cluster = newer
		s.mu.Unlock()
		start := time.Now()
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if last, took := epochs[len(epochs)-1], time.Since(start); last != 9 || took > 0 {
			t.Errorf("epochs sent: %v in %v, want 9 at last, and at once", epochs, took)
		}
	})
}

func TestOnlyANewerMapIsTakenAndLeadersAreKept(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(wrongNode("n3"), done)
		c := s.caller(t, Config{})
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		moved := s.cluster.Nodes[1]
		moved.Native = "n2:9"
		newer := s.cluster.WithNode(moved)
		c.install(newer)
		c.install(s.cluster)
		if got := c.Map().Epoch; got != newer.Epoch {
			t.Errorf("epoch = %d after an older map came, want %d", got, newer.Epoch)
		}
		if err := set(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if got, want := s.trail(), []string{"n1", "n3", "n3"}; !slices.Equal(got, want) {
			t.Errorf("asked %v, want %v", got, want)
		}
	})
}

func TestGreetingOfANewerEpochRefreshesTheMap(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{})
		moved := s.cluster.Nodes[1]
		moved.Native = "n2:9"
		s.mu.Lock()
		s.cluster = s.cluster.WithNode(moved)
		s.mu.Unlock()
		if _, err := pools(c)["n3"].take(t.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got, want := c.Map().Epoch, s.cluster.Epoch; got != want {
			t.Errorf("epoch = %d, want %d", got, want)
		}
	})
}

func TestCallsOnAClosedCaller(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(busy)
		c := s.caller(t, Config{})
		errs := make(chan error)
		go func() { errs <- set(t.Context(), c) }()
		time.Sleep(time.Second)
		for range 2 {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
		if err := <-errs; !errors.Is(err, ErrClosed) {
			t.Errorf("under way: err = %v, want %v", err, ErrClosed)
		}
		if err := set(t.Context(), c); !errors.Is(err, ErrClosed) || !errors.Is(err, op.ErrUnavailable) {
			t.Errorf("afterwards: err = %v, want %v", err, ErrClosed)
		}
		for _, node := range []string{"n1", "n2", "n3"} {
			if n := len(s.open(node)); n > 0 {
				t.Errorf("%d connections to %s left", n, node)
			}
		}
	})
}

// TestReplicaThatIsBehindSendsTheReadOn, to the leader or to another replica.
func TestReplicaThatIsBehindSendsTheReadOn(t *testing.T) {
	for _, level := range []op.Level{op.Session, op.Bounded} {
		for name, behind := range map[string]reply{"to the leader": wrongNode("n3"), "to anyone": busy} {
			t.Run(level.String()+" "+name, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					s := newStage(t)
					s.answer = func(ctx context.Context, node string, req *op.Request) (op.Result, error) {
						if node == "n3" {
							return done(ctx, req.Op)
						}
						return behind(ctx, req.Op)
					}
					c := s.caller(t, Config{})
					start := time.Now()
					for range 6 {
						if err := read(t.Context(), c, level); err != nil {
							t.Fatal(err)
						}
						synctest.Wait() // connections that the reads found missing
					}
					asked := s.trail()
					if !slices.Contains(asked, "n1") || time.Since(start) > 0 {
						t.Errorf("asked %v in %v, want also n1, and no pause", asked, time.Since(start))
					}
					for i, node := range asked[1:] {
						if name == "to the leader" && node != "n3" && asked[i] != "n3" {
							t.Errorf("asked %v, want n3 as soon as it is named", asked)
						}
					}
				})
			})
		}
	}
}

// TestAnUnknownOutcomeIsNotUnavailable, which would say that nothing has happened.
func TestAnUnknownOutcomeIsNotUnavailable(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		check := func(c *Caller, o op.Op) {
			err := do(t.Context(), c, o)
			if !errors.Is(err, op.ErrUnknownOutcome) || errors.Is(err, op.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%v: err = %v, want only an unknown outcome at the deadline", o.Code(), err)
			}
		}
		for _, o := range []op.Op{clusterop.Restore{ID: 1, Done: true}, clusterop.Revoke{Serial: "1f", Ends: 1}} {
			s := newStage(t)
			s.follow(lost, busy)
			check(s.caller(t, Config{}), o)
		}
		check(within(t, script(func(_ context.Context, req op.Request) op.Result {
			if _, adds := req.Op.(op.Add); adds {
				return op.Fail(op.UnknownOutcome("no answer"))
			}
			return op.Result{Number: 1} // a session
		}), time.Second), addTo("k"))
	})
}

func TestAClusterThatIsTooOldIsNamed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.cluster.FeatureLevel = compat.Oldest - 1
		c := s.caller(t, Config{})
		for _, err := range []error{set(t.Context(), c), read(t.Context(), c, op.Local)} {
			if !errors.Is(err, op.ErrRefused) || !strings.Contains(err.Error(), "ringraft cluster upgrade") {
				t.Errorf("got %v, want a refusal that names the upgrade", err)
			}
		}
		s.cluster, _ = s.cluster.WithFeatures(compat.Oldest)
		if err := set(t.Context(), c); err != nil {
			t.Errorf("after the upgrade: %v", err)
		}
	})
}
