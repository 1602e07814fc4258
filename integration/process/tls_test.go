package process

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/transport/certs"
)

// startSecuredCluster is livecluster.Start with certificates. issue makes another one for a node, in a new directory.
func startSecuredCluster(t *testing.T, n int) (c *livecluster.Cluster, issue func(*livecluster.Node) string) {
	t.Helper()
	authority := issuer.New(t)
	issue = func(n *livecluster.Node) string {
		host, _, _ := net.SplitHostPort(n.Native)
		return authority.Issue(certs.Name{Node: n.ID}, time.Hour, host)
	}
	c = livecluster.New(t, n)
	var err error
	if c.TLS, err = client.LoadCerts(authority.Issue(certs.Name{User: "app"}, time.Hour), nil); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		n.Args = append(n.Args, "--certs", issue(n))
		n.Start()
	}
	c.Connect()
	return c, issue
}

// TestSecuredClusterGoesOnWhenNodesAreKilled: one after the other, each of them the leader of a group. Each comes back
// with another certificate.
func TestSecuredClusterGoesOnWhenNodesAreKilled(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c, issue := startSecuredCluster(t, 3)
	for round := range 3 {
		leader := c.Leader(1)
		leader.Kill()
		for i := range 50 {
			c.Set(fmt.Sprint("key", i), fmt.Sprint(round))
		}
		leader.Args[len(leader.Args)-1] = issue(leader)
		leader.Start()
		c.WaitCaughtUp()
	}
	for i := range 50 {
		c.Want(fmt.Sprint("key", i), "2")
	}
}

func TestHangupReloadsCertificatesAndEndsNothing(t *testing.T) {
	t.Parallel()
	c, issue := startSecuredCluster(t, 1)
	node := c.Nodes[0]
	c.Set("key", "before")
	dir := node.Args[len(node.Args)-1]
	if err := errors.Join(os.RemoveAll(dir), os.Rename(issue(node), dir)); err != nil {
		t.Fatal(err)
	}
	node.Signal(syscall.SIGHUP)
	suite.Eventually(t, "the node has the new certificate", func() error {
		return errors.Join(node.LogHas("certificates have changed"), node.LogHas("certificates were read again"))
	})
	c.Want("key", "before")
}
