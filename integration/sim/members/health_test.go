package members

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// logBook holds what all nodes of a simulation log.
type logBook struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBook) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

// lines returns the lines that have all parts.
func (b *logBook) lines(parts ...string) (found []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for line := range strings.Lines(b.text.String()) {
		has := true
		for _, part := range parts {
			has = has && strings.Contains(line, part)
		}
		if has {
			found = append(found, line)
		}
	}
	return found
}

// simulateLogged is simulate with three nodes whose log is looked at.
func simulateLogged(t *testing.T, groups int, scenario func(*testing.T, *simcluster.Cluster, *logBook)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		book := new(logBook)
		c := simcluster.NewUnformed(t, 3, groups)
		c.Logs = slog.New(slog.NewTextHandler(book, nil))
		c.Form()
		scenario(t, c, book)
	})
}

// TestSimLostMajorityIsExplained in the log once, and to everybody who is refused.
func TestSimLostMajorityIsExplained(t *testing.T) {
	simulateLogged(t, 2, func(t *testing.T, c *simcluster.Cluster, book *logBook) {
		n1 := c.Nodes["n1"]
		time.Sleep(time.Minute)
		if err := n1.Node.Ready(); err != nil {
			t.Errorf("before: %v, want ready", err)
		}
		c.Halt("n2")
		c.Halt("n3")
		time.Sleep(time.Minute)
		const all = "groups 1, 2 and meta have no majority: n2 and n3 do not answer; start them again"
		const one = "group 1 has no majority: n2 and n3 do not answer; start them again"
		if told := book.lines("level=ERROR", all, "node=n1"); len(told) != 1 {
			t.Errorf("the log tells %d times of the lost majority, want once: %q", len(told), told)
		}
		key := workload.KeyOf(c.ClusterMap(), 1)
		do := func(o op.Op, level op.Level) error {
			return n1.Caller.Do(t.Context(), o, callerpkg.Options{Level: level}).Err
		}
		for who, got := range map[string]error{
			"a write here":         c.At("n1", op.Set{Key: key}, op.Local).Err,
			"a read from anywhere": do(op.Get{Key: key}, op.Linearizable),
			"a write to anywhere":  do(op.Set{Key: key}, op.Local),
			"a probe":              n1.Node.Ready(),
		} {
			if !errors.Is(got, op.ErrUnavailable) || got.Error() != one {
				t.Errorf("%s: %v, want %s", who, got, one)
			}
		}
		if res := c.At("n1", clusterop.Transfer{Group: 1}, op.Local); !errors.Is(res.Err, op.ErrUnavailable) || !strings.Contains(res.Err.Error(), "n2 and n3") {
			t.Errorf("a transfer: %v", res.Err)
		}
		c.Restart("n2")
		c.Restart("n3")
		time.Sleep(time.Minute)
		if told := book.lines("level=INFO", "over: "+all, "node=n1"); len(told) != 1 {
			t.Errorf("the log tells %d times that it is over, want once", len(told))
		}
		if err := n1.Node.Ready(); err != nil {
			t.Errorf("after: %v, want ready", err)
		}
	})
}

// TestSimFullDisksAreLoggedOnce, also if they get a little room now and then.
func TestSimFullDisksAreLoggedOnce(t *testing.T) {
	simulateLogged(t, 1, func(t *testing.T, c *simcluster.Cluster, book *logBook) {
		fill := func(full error) {
			for _, n := range c.Nodes {
				n.Store.SetFull(full)
			}
		}
		for range 60 {
			fill(errors.New("5 bytes are free"))
			time.Sleep(4 * time.Second)
			fill(nil)
			time.Sleep(2 * time.Second)
		}
		fill(errors.New("5 bytes are free"))
		time.Sleep(time.Minute)
		const all = "disk full on n1, n2 and n3: free space there, or lower --min-free"
		for _, m := range c.Init {
			if told := book.lines(all, `reason="5 bytes are free"`, "node="+m.ID); len(told) != 1 {
				t.Errorf("%s logs %d times that the disks are full, want once: %q", m.ID, len(told), told)
			}
		}
		if res := c.At(c.Leader(1), op.Set{Key: []byte("k")}, op.Local); res.Err == nil || res.Err.Error() != all {
			t.Errorf("a write: %v, want %s", res.Err, all)
		}
		fill(nil)
		time.Sleep(time.Minute)
		if told := book.lines("level=INFO", "over: "+all); len(told) != 3 {
			t.Errorf("%d lines say that it is over, want 3", len(told))
		}
	})
}

// TestSimLoneNodeSaysThatItReadsItsData: nobody else can serve a request meanwhile.
func TestSimLoneNodeSaysThatItReadsItsData(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 1, 2)
		c.WriteKeys(20)
		c.Halt("n1")
		slow := func(string) error { time.Sleep(100 * time.Millisecond); return nil }
		c.Nodes["n1"].Fault.Store(&slow) // to lead it has to write
		c.Restart("n1")
		node := c.Nodes["n1"].Node
		asked := time.Now()
		res := c.Nodes["n1"].Caller.Do(t.Context(), op.Get{Key: []byte("k")}, callerpkg.Options{})
		if !errors.Is(res.Err, op.ErrUnavailable) || node.Starting() == nil || node.Ready() == nil || time.Since(asked) != 0 {
			t.Errorf("right after the start: %v after %v; want a refusal at once", res.Err, time.Since(asked))
		}
		c.WaitReady()
		time.Sleep(time.Second)
		if node.Starting() != nil || node.Ready() != nil {
			t.Errorf("later: %v, %v", node.Starting(), node.Ready())
		}
		c.CheckKeys(20)
	})
}

// TestSimTransferOutlivesTheMetaLeader: it waits for the next one to note who is preferred.
func TestSimTransferOutlivesTheMetaLeader(t *testing.T) {
	simcluster.Run(t, 3, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Minute) // leaders are the preferred ones, a different node for each group
		silent := c.Leader(0)
		for _, g := range c.ClusterMap().Groups {
			leader := c.Leader(g.ID)
			if leader == silent {
				continue
			}
			for _, to := range c.Init {
				if to.ID == silent || to.ID == leader {
					continue
				}
				c.Fabric.Isolate(silent)
				if res := c.At(leader, clusterop.Transfer{Group: g.ID, To: to.ID}, op.Local); res.Err != nil {
					t.Errorf("group %d to %s, while %s led the meta group and fell silent: %v", g.ID, to.ID, silent, res.Err)
				}
				return
			}
		}
	})
}
