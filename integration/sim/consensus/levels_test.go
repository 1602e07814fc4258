package consensus

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
)

// sendsToLeader reports whether res sends the caller to the leader of group 1.
func sendsToLeader(c *simcluster.Cluster, res op.Result) bool {
	return res.Err != nil && res.Err.Kind == op.KindWrongNode && res.Err.Node == c.Leader(1)
}

func TestSimWritesAndReadsTellTheirIndex(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		written := c.Do(op.Set{Key: key, Value: []byte("1")}, op.Local)
		again := c.Do(op.Set{Key: key, Value: []byte("2")}, op.Local)
		if written.Index == 0 || again.Index <= written.Index {
			t.Errorf("two writes at the indexes %d and %d", written.Index, again.Index)
		}
		for _, level := range []op.Level{op.Local, op.Linearizable} {
			if res := c.Do(op.Get{Key: key}, level); res.Index < again.Index != (string(res.Value) != "2") {
				t.Errorf("%s: %q at index %d, after 2 was written at %d", level, res.Value, res.Index, again.Index)
			}
		}
		unmet := c.Do(op.Set{Key: key, Cond: op.Cond{Kind: op.CondAbsent}}, op.Local)
		if !unmet.Unmet || unmet.Index <= again.Index {
			t.Errorf("an unmet condition: %+v; want an index past %d, since it shows the state there", unmet, again.Index)
		}
	})
}

// TestSimSessionReadsGoToTheLeaderAtOnce if the replica asked is behind. The leader knows when
// nobody can have seen an index.
func TestSimSessionReadsGoToTheLeaderAtOnce(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		const soon = 2 * time.Millisecond
		for i := range 200 {
			written := c.Do(op.Set{Key: key, Value: fmt.Append(nil, i)}, op.Local)
			for _, m := range c.Init {
				start := time.Now()
				res := c.Get(m.ID, key, op.Session, written.Index)
				if took := time.Since(start); took > soon {
					t.Fatalf("%s took %v", m.ID, took)
				}
				switch {
				case res.Err == nil && (string(res.Value) != strconv.Itoa(i) || res.Index < written.Index):
					t.Fatalf("%s shows %q at index %d after %d was written at %d", m.ID, res.Value, res.Index, i, written.Index)
				case res.Err != nil && !sendsToLeader(c, res):
					t.Fatalf("%s answers %v", m.ID, res.Err)
				}
			}
		}
		for _, m := range c.Init {
			start := time.Now()
			res := c.Get(m.ID, key, op.Session, 1<<60)
			if took := time.Since(start); took > soon {
				t.Errorf("%s took %v for an index that nobody has", m.ID, took)
			}
			if m.ID == c.Leader(1) {
				if res.Err == nil || res.Err.Kind != op.KindInvalid || res.Err.Field != "bound" {
					t.Errorf("the leader answers %+v for an index that nobody has, want a refusal that names the bound", res)
				}
			} else if !sendsToLeader(c, res) {
				t.Errorf("%s answers %+v for an index that nobody has, want the leader's name", m.ID, res)
			}
		}
	})
}

// TestSimSessionNeverGoesBack follows one session over all replicas while nodes die
// and are cut off: it sees its own writes, and nothing older than it saw before.
func TestSimSessionNeverGoesBack(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { followSession(t, c, seed) })
		})
	}
}

func followSession(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	var token uint64 // the highest index seen
	seen, refused, fault, down := 0, 0, time.Now(), ""
	answers := map[string]int{}
	for i := 1; i <= 2000; i++ {
		if time.Now().After(fault) {
			down = c.NextFault(random, down)
			fault = time.Now().Add(time.Duration(random.IntN(3000)) * time.Millisecond)
		}
		id := c.Init[random.IntN(len(c.Init))].ID
		if random.IntN(3) == 0 {
			if res := c.At(id, op.Set{Key: []byte("k"), Value: fmt.Append(nil, i)}, op.Local); res.Err == nil {
				seen, token = max(seen, i), max(token, res.Index)
			}
		}
		id = c.Init[random.IntN(len(c.Init))].ID
		res := c.Get(id, []byte("k"), op.Session, token)
		if errors.Is(res.Err, op.ErrRefused) {
			t.Fatalf("seed %d: %s holds what was seen at index %d for impossible: %v", seed, id, token, res.Err)
		}
		if res.Err == nil {
			got, _ := strconv.Atoi(string(res.Value))
			if got < seen {
				t.Fatalf("seed %d: %s shows %d at index %d, after %d was seen at %d", seed, id, got, res.Index, seen, token)
			}
			answers[id]++
			seen, token = got, max(token, res.Index)
		} else {
			refused++
		}
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
	if len(answers) != len(c.Init) || refused == 0 {
		t.Errorf("seed %d: answers %v, %d refusals: the test proves nothing", seed, answers, refused)
	}
	if down != "" {
		c.Restart(down)
	}
}

// clockwork writes a growing number every few milliseconds and remembers when each
// was acknowledged.
type clockwork struct {
	acked []time.Time // by number
}

// tick writes the next number at some node. A number of unknown outcome is never
// used again, so that what is read tells which write it comes from.
func (w *clockwork) tick(c *simcluster.Cluster, ids []string, key []byte) {
	n := len(w.acked)
	w.acked = append(w.acked, time.Time{})
	for _, id := range ids {
		res := c.At(id, op.Set{Key: key, Value: fmt.Append(nil, n)}, op.Local)
		if res.Err == nil {
			w.acked[n] = time.Now()
		}
		if res.Err == nil || !errors.Is(res.Err, op.ErrUnavailable) {
			return
		}
	}
}

// newestBefore returns the highest number that was acknowledged before a time. In fake time, events of the same instant have no order.
func (w *clockwork) newestBefore(at time.Time) int {
	for n := len(w.acked) - 1; n >= 0; n-- {
		if !w.acked[n].IsZero() && w.acked[n].Before(at) {
			return n
		}
	}
	return -1
}

// checkAge fails if res, asked for at a time, shows what had been replaced more than
// within before.
func (w *clockwork) checkAge(t *testing.T, id string, res op.Result, asked time.Time, within time.Duration) {
	t.Helper()
	got, err := strconv.Atoi(string(res.Value))
	if err != nil {
		got = -1
	}
	if want := w.newestBefore(asked.Add(-within)); got < want {
		t.Fatalf("%s shows %d within %v; %d was acknowledged %v before the question", id, got, within, want, asked.Sub(w.acked[want]))
	}
}

// TestSimBoundedReadsEndWithinTheirBound: a replica that is cut off answers, from the
// proof it has, as long as that is young enough, and not a moment longer; healed, it
// answers again.
func TestSimBoundedReadsEndWithinTheirBound(t *testing.T) {
	for name, victim := range map[string]func(*simcluster.Cluster) string{
		"follower": func(c *simcluster.Cluster) string { return c.Follower(0, 1) },
		"leader":   func(c *simcluster.Cluster) string { return c.Leader(1) },
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { endWithinBound(t, c, victim(c)) })
		})
	}
}

func endWithinBound(t *testing.T, c *simcluster.Cluster, victim string) {
	const within = 2 * time.Second
	key := []byte("k")
	var w clockwork
	read := func() bool {
		t.Helper()
		asked := time.Now()
		res := c.Get(victim, key, op.Bounded, uint64(within.Milliseconds()))
		if res.Err == nil {
			w.checkAge(t, victim, res, asked, within)
		}
		return res.Err == nil
	}
	everybody := []string{c.Leader(1), "n1", "n2", "n3"}
	for range 200 {
		w.tick(c, everybody, key)
		if !read() {
			t.Fatal("no answer in a healthy cluster")
		}
		time.Sleep(10 * time.Millisecond)
	}
	c.Fabric.Isolate(victim)
	cut, last, answers := time.Now(), time.Now(), 0
	others := c.Without(victim)
	for time.Since(cut) < 20*time.Second {
		w.tick(c, others, key)
		asked := time.Now()
		if read() {
			last = asked
			answers++
		}
		time.Sleep(10 * time.Millisecond)
	}
	if lasted := last.Sub(cut); lasted > within || answers < 10 {
		t.Errorf("cut off it gave %d answers, the last after %v; want some within %v", answers, lasted, within)
	}
	c.Fabric.HealAll()
	if !suite.ComesTrue(10*time.Second, read) {
		t.Error("it does not answer within 10 s of healing")
	}
}

// TestSimBoundedReadsAreNeverOlder asks all nodes with all bounds through faults.
func TestSimBoundedReadsAreNeverOlder(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { boundAges(t, c, seed) })
		})
	}
}

func boundAges(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	key := []byte("k")
	bounds := []time.Duration{time.Millisecond, 100 * time.Millisecond, time.Second, 5 * time.Second}
	var w clockwork
	fault, down, answers, refused := time.Now(), "", map[string]int{}, 0
	for range 1500 {
		if time.Now().After(fault) {
			down = c.NextFault(random, down)
			fault = time.Now().Add(time.Duration(random.IntN(5000)) * time.Millisecond)
		}
		w.tick(c, shuffled(c, random), key)
		id := shuffled(c, random)[0]
		within := bounds[random.IntN(len(bounds))]
		asked := time.Now()
		if res := c.Get(id, key, op.Bounded, uint64(within.Milliseconds())); res.Err == nil {
			w.checkAge(t, id, res, asked, within)
			answers[id]++
		} else {
			refused++
		}
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
	if len(answers) != len(c.Init) || refused == 0 {
		t.Errorf("seed %d: answers %v, %d refusals: the test proves nothing", seed, answers, refused)
	}
	if down != "" {
		c.Restart(down)
	}
}

func shuffled(c *simcluster.Cluster, random *rand.Rand) []string {
	ids := make([]string, len(c.Init))
	for i, at := range random.Perm(len(ids)) {
		ids[i] = c.Init[at].ID
	}
	return ids
}

// TestSimLeaderCutOffAnswersOnlyWhatItCanProve: a session's read only up to what it
// has applied, a bounded one only within its bound, a linearizable one never.
func TestSimLeaderCutOffAnswersOnlyWhatItCanProve(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		before := c.Do(op.Set{Key: key, Value: []byte("1")}, op.Local)
		old := c.Leader(1)
		others := c.Without(old)
		c.Fabric.Isolate(old)
		cut := time.Now()
		after := c.DoAmong(others, op.Set{Key: key, Value: []byte("2")}, op.Local)
		for time.Since(cut) < 20*time.Second {
			if res := c.Get(old, key, op.Session, before.Index); res.Err != nil || string(res.Value) != "1" {
				t.Fatalf("a session that saw index %d: %+v, want 1", before.Index, res)
			}
			for level, bound := range map[op.Level]uint64{op.Session: after.Index, op.Bounded: 1000, op.Linearizable: 0} {
				asked := time.Now()
				if level == op.Bounded && asked.Sub(cut) <= time.Second {
					continue
				}
				if res := c.Get(old, key, level, bound); !errors.Is(res.Err, op.ErrUnavailable) {
					t.Fatalf("%s after %v: %+v, want it unavailable", level, asked.Sub(cut), res)
				}
			}
			time.Sleep(50 * time.Millisecond)
		}
		c.Fabric.HealAll()
		for level, bound := range map[op.Level]uint64{op.Session: after.Index, op.Bounded: 1000} {
			var res op.Result
			if !suite.ComesTrue(10*time.Second, func() bool { res = c.Get(old, key, level, bound); return res.Err == nil }) || string(res.Value) != "2" {
				t.Errorf("10 s after healing, %s gives %+v, want 2", level, res)
			}
		}
	})
}

func TestSimBoundsThatFitNoLevelAreRefused(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for name, req := range map[string]op.Request{
			"bounded without a bound":   {Level: op.Bounded},
			"bounded for ever":          {Level: op.Bounded, Bound: op.MaxBound + 1},
			"local with a bound":        {Level: op.Local, Bound: 1},
			"linearizable with a bound": {Level: op.Linearizable, Bound: 1},
		} {
			req.Op = op.Get{Key: []byte("k")}
			if res := c.Ask("n1", req); res.Err == nil || res.Err.Kind != op.KindInvalid || res.Err.Field != "bound" {
				t.Errorf("%s: %+v, want a refusal that names the bound", name, res)
			}
		}
	})
}
