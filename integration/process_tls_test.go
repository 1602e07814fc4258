package integration

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/internal/testkit/issuer"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

// startSecuredCluster is startCluster with certificates. issue makes another one for a node, in a new directory.
func startSecuredCluster(t *testing.T, n int) (c *liveCluster, issue func(*liveNode) string) {
	t.Helper()
	authority := issuer.New(t)
	issue = func(n *liveNode) string {
		host, _, _ := net.SplitHostPort(n.Native)
		return authority.Issue(certs.Name{Node: n.ID}, time.Hour, host)
	}
	c = newCluster(t, n)
	var err error
	if c.tls, err = client.LoadCerts(authority.Issue(certs.Name{User: "app"}, time.Hour), nil); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes {
		n.Args = append(n.Args, "--certs", issue(n))
		n.start()
	}
	c.connect()
	return c, issue
}

// TestSecuredClusterGoesOnWhenNodesAreKilled: one after the other, each of them the leader of a group. Each comes back
// with another certificate.
func TestSecuredClusterGoesOnWhenNodesAreKilled(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c, issue := startSecuredCluster(t, 3)
	for round := range 3 {
		leader := c.leader(1)
		leader.kill()
		for i := range 50 {
			c.set(fmt.Sprint("key", i), fmt.Sprint(round))
		}
		leader.Args[len(leader.Args)-1] = issue(leader)
		leader.start()
		c.waitCaughtUp()
	}
	for i := range 50 {
		c.want(fmt.Sprint("key", i), "2")
	}
}

func TestHangupReloadsCertificatesAndEndsNothing(t *testing.T) {
	t.Parallel()
	c, issue := startSecuredCluster(t, 1)
	node := c.nodes[0]
	c.set("key", "before")
	dir := node.Args[len(node.Args)-1]
	if err := errors.Join(os.RemoveAll(dir), os.Rename(issue(node), dir)); err != nil {
		t.Fatal(err)
	}
	node.signal(syscall.SIGHUP)
	eventually(t, "the node has the new certificate", func() error {
		return errors.Join(node.logHas("certificates have changed"), node.logHas("certificates were read again"))
	})
	c.want("key", "before")
}
