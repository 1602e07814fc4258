package process

import (
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestNodeStopsWhoeverHoldsOn stops the last node that runs, to which nothing can be
// handed over, while connections stand open that never end by themselves.
func TestNodeStopsWhoeverHoldsOn(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1", "--stop-timeout", "2s")
	last := c.Leader(1)
	if _, err := c.ConnectTo(last).Do(t.Context(), &op.Request{Epoch: op.NewestFeatures, Op: clusterop.Hello{}}); err != nil {
		t.Fatal(err)
	}
	for _, addr := range []string{last.Native, last.Peer} {
		for _, part := range []string{"", "\x00\x00\x01"} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write([]byte(part)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, n := range c.Others(last) {
		n.Kill()
	}
	last.Stop()
	if said := last.WholeLog(); !strings.Contains(said, "node has stopped") {
		t.Errorf("the log does not say that the node has stopped:\n%s", said)
	}
}

// TestANeededNodeKeepsServingAfterSIGTERM has a limit that no slow machine reaches.
func TestANeededNodeKeepsServingAfterSIGTERM(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1", "--stop-wait", "1h")
	c.WaitCaughtUp()
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	n1.Stop()
	n2.Signal(syscall.SIGTERM)
	suite.Eventually(t, "n2 says why it waits", func() error { return n2.LogHas("no working majority, since n1 is stopping or down") })
	c.Set("written", "while n2 waits")
	n1.Start()
	if code := n2.Wait(); code != 0 {
		t.Fatalf("n2 has exit code %d", code)
	}
	c.Want("written", "while n2 waits")

	n3.Signal(syscall.SIGINT)
	suite.Eventually(t, "n3 says why it waits", func() error { return n3.LogHas("since n2 is stopping or down") })
	n3.Stop() // the second signal
	if err := n3.LogHas("node has stopped"); err != nil {
		t.Error(err)
	}
}

// TestAWholeClusterStopsBeforeTheDefaultLimit also has the archive, which the last nodes can complete only together.
func TestAWholeClusterStopsBeforeTheDefaultLimit(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "2", "--archive", t.TempDir())
	for _, n := range c.Nodes {
		n.Wrapper = []string{"env", "-u", "RINGRAFT_STOP_WAIT"}
	}
	c.StartAll()
	c.Set("k", "v")
	c.WaitCaughtUp()
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGTERM)
	}
	var said string
	for _, n := range c.Nodes {
		if code := n.Wait(); code != 0 {
			t.Errorf("%s has exit code %d", n.ID, code)
		}
		said += n.WholeLog()
	}
	if !strings.Contains(said, "waiting cannot help") || strings.Contains(said, "--stop-wait has passed") {
		t.Error("the last nodes have not noticed that the whole cluster stops")
	}
}

// TestSecondSignalEndsTheNodeAtOnce sends SIGTERM again while a write that nobody
// can commit keeps the first stop waiting.
func TestSecondSignalEndsTheNodeAtOnce(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1", "--stop-timeout", "1h")
	last := c.Leader(1)
	for _, n := range c.Others(last) {
		n.Pause()
	}
	last.Signal(syscall.SIGTERM)
	suite.Eventually(t, "the node is stopping", func() error { return last.LogHas("node is stopping") })
	last.Signal(syscall.SIGTERM)
	last.Wait()
}

// TestRestartedNodeIgnoresInit starts a node with the members it was born with and
// with others: either way it is who it was.
func TestRestartedNodeIgnoresInit(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	c.Set("kept", "1")
	n := c.Nodes[0]
	n.Stop()
	n.Args = append(n.Args, "--init", "n1="+n.Peer)
	n.Start()
	suite.Eventually(t, "the node says that it ignores --init", func() error { return n.LogHas("--init is ignored") })
	c.WaitCaughtUp()
	c.Want("kept", "1")
}
