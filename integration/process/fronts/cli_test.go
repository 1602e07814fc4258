package fronts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestExitCodesTellOutcomesApart drives a live cluster into each.
func TestExitCodesTellOutcomesApart(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	ringraft := c.CommandLine()
	ringraft.Want(nil, "set", "word", "five")
	expect := func(code int, args ...string) {
		t.Helper()
		out, messages, got := ringraft.Run(nil, args...)
		if got != code || len(out) != 0 || !strings.HasPrefix(messages, "ringraft: ") {
			t.Errorf("ringraft %q: exit code %d, output %q, messages %q; want code %d and a message", args, got, out, messages, code)
		}
	}
	expect(2, "set", "key")
	expect(2, "get", "key", "--no-such-flag")
	expect(3, "get", "missing")
	expect(3, "ttl", "missing")
	expect(4, "incr", "word")
	expect(5, "get", "word", "--endpoints", livecluster.FreeAddresses(t, 1)[0], "--timeout", "1s")

	leader := c.Leader(1)
	for _, n := range c.Others(leader) {
		n.Pause()
	}
	expect(5, "get", "word", "--timeout", "1s", "--read", "linearizable") // it may still have a lease for other reads
	for _, n := range c.Others(leader) {
		n.Resume()
	}
	c.WaitReady()
	ringraft.Want(nil, "get", "word")
}

// TestLostAnswerIsAnUnknownOutcome takes the answer to a write away. The write has
// happened, and the exit code says that it may have; the message says how to ask, and
// whoever does so is told the first answer, though the key was changed since.
func TestLostAnswerIsAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1, "--groups", "1", "--replicas", "1")
	n := c.Nodes[0]
	proxy := startMutingProxy(t, n.Native, "unheard")
	n.Args = append(n.Args, "--advertise-native", proxy.address())
	n.Start()
	c.Connect()
	ringraft := livecluster.CommandLine{T: t, Endpoints: proxy.address()}
	out, messages, code := ringraft.Run(nil, "set", "word", "unheard", "--timeout", "1s")
	_, again, told := strings.Cut(strings.TrimSpace(messages), "ask for the outcome: ringraft ")
	if code != 6 || len(out) != 0 || !told {
		t.Fatalf("exit code %d, output %q: %s; want 6 and how to ask again", code, out, messages)
	}
	proxy.speak()
	if got := ringraft.Want(nil, "get", "word"); string(got) != "unheard" {
		t.Errorf("the write left %q", got)
	}
	ringraft.Want(nil, "set", "word", "later")
	if got := ringraft.Want(nil, strings.Fields(again)...); string(got) != "version 1\n" {
		t.Errorf("asked again, the write is said to have given %q", got)
	}
	if got := ringraft.Want(nil, "get", "word"); string(got) != "later" {
		t.Errorf("asking again left %q", got)
	}
}

func decode(t *testing.T, b []byte, v any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(b))
	if err := d.Decode(v); err != nil {
		t.Fatalf("%v in %s", err, b)
	}
}

// TestStatusAndTransfer reads the status document by the fields that it promises,
// moves a leader, and finds it there.
func TestStatusAndTransfer(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "4")
	ringraft := c.CommandLine()
	status := statusOf(ringraft)
	if status.ClusterID == "" || status.Epoch == 0 || len(status.Nodes) != 3 || len(status.Groups) != 4 {
		t.Fatalf("status: %+v", status)
	}
	for i, n := range status.Nodes {
		if n.ID != c.Nodes[i].ID || n.Native != c.Nodes[i].Native || n.Peer != c.Nodes[i].Peer || n.State != "up" {
			t.Errorf("node %d: %+v", i, n)
		}
	}
	for _, g := range status.Groups {
		if g.ID == 0 || g.Leader == "" || g.Term == 0 || len(g.Replicas) != 3 {
			t.Errorf("group: %+v", g)
		}
	}
	ringraft.Want(nil, "set", "k", "v") // by a client of its own, which ends its session
	if _, err := c.Client.Set(t.Context(), "k", nil); err != nil {
		t.Fatal(err)
	}
	suite.Eventually(t, "the status shows the session, and the memory of the record on all replicas", func() error {
		var sessions, bytes int64
		holders := 0
		for _, g := range statusOf(ringraft).Groups {
			sessions, bytes = sessions+g.Sessions, bytes+g.SessionBytes
			for _, r := range g.Replicas {
				if r.MemoryUsed > 0 && r.MemoryHeld >= r.MemoryUsed {
					holders++
				}
			}
		}
		if holders != 12 { // each group has a record of its last change of leader
			return fmt.Errorf("%d replicas hold memory, want 12", holders)
		}
		if sessions != 1 || bytes <= 128 {
			return fmt.Errorf("it shows %d sessions of %d bytes, want one with an answer", sessions, bytes)
		}
		return nil
	})
	leader := status.Groups[1].Leader
	to := c.Others(c.Node(leader))[0].ID
	if got := strings.TrimSpace(string(ringraft.Want(nil, "cluster", "transfer", "2", "--to", to))); got != to {
		t.Errorf("transfer printed %q, want %q", got, to)
	}
	suite.Eventually(t, "the status shows the new leader", func() error {
		if got := statusOf(ringraft).Groups[1].Leader; got != to {
			return fmt.Errorf("it shows %q, want %q", got, to)
		}
		return nil
	})
	if _, messages, code := ringraft.Run(nil, "cluster", "transfer", "2", "--to", "n9"); code == 0 || !strings.Contains(messages, "n9") {
		t.Errorf("transfer to nobody: exit code %d: %s", code, messages)
	}

	c.Nodes[2].Kill()
	suite.Eventually(t, "the status shows the node as down", func() error {
		if s := statusOf(ringraft); s.Nodes[2].State != "down" {
			return fmt.Errorf("it shows %+v", s.Nodes[2])
		}
		return nil
	})
}

// liveStatus is what cluster status promises to print.
type liveStatus struct {
	ClusterID string `json:"cluster_id"`
	Epoch     uint64
	Nodes     []struct{ ID, Native, Peer, State string }
	Groups    []struct {
		ID       uint64
		Leader   string
		Term     uint64
		Keys     *int64
		Bytes    *int64
		Sessions int64
		// SessionBytes is a part of Bytes.
		SessionBytes int64 `json:"session_bytes"`
		Replicas     []struct {
			Node, Role string
			Applied    *uint64
			Lag        *uint64
			MemoryUsed int64 `json:"memory_used"`
			MemoryHeld int64 `json:"memory_held"`
		}
	}
}

func statusOf(cl livecluster.CommandLine) liveStatus {
	cl.T.Helper()
	var s liveStatus
	out, _, _ := cl.Run(nil, "cluster", "status", "-o", "json") // the exit code says whether all is well
	decode(cl.T, out, &s)
	return s
}
