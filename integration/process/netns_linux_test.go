package process

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/netns"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// wire is a network with a host for each node of a cluster.
type wire struct{ *netns.Network }

func newWire(t *testing.T, nodes int) *wire {
	t.Helper()
	return &wire{netns.New(t, nodes)}
}

// attach puts the cluster's nodes, before their first start, into their namespaces.
func (w *wire) attach(c *livecluster.Cluster, flags ...string) {
	var init []string
	for i, n := range c.Nodes {
		host := w.Host(netns.Place(i + 1))
		n.Native, n.Peer, n.RESP, n.HTTP = host+":7000", host+":7001", host+":7002", host+":7003"
		n.Wrapper = w.Wrapper(netns.Place(i + 1))
		init = append(init, n.ID+"="+n.Peer)
	}
	for _, n := range c.Nodes {
		n.Args = append(livecluster.ServerArgs(n, strings.Join(init, ",")), flags...)
	}
}

// TestOrderHoldsOnACutNetwork runs all workloads while the network between processes
// in namespaces of their own is cut, in one direction or both.
func TestOrderHoldsOnACutNetwork(t *testing.T) {
	t.Parallel()
	suite.OnlyLong(t, "TestSimOrderHolds cuts links in fake time")
	c := livecluster.New(t, 3)
	w := newWire(t, 3)
	t.Cleanup(c.End) // before the namespaces go
	w.attach(c, "--groups", "3", "--insecure")
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Connect()
	n := newLiveNemesis(c)
	n.acts = w.acts(n)
	n.use(nil, workload.All(), client.Config{})
}

// acts are what can be cut. Place 0 is the clients'.
func (w *wire) acts(n *liveNemesis) []liveAct {
	place := func(node *livecluster.Node) int { return 1 + slices.Index(n.cluster.Nodes, node) }
	cut := func(pairs ...[2]int) {
		for _, p := range pairs {
			w.Cut(netns.Place(p[0]), netns.Place(p[1]))
		}
		n.later(w.Heal)
	}
	others := func(at int) (list []int) {
		for i := range n.cluster.Nodes {
			if i+1 != at {
				list = append(list, i+1)
			}
		}
		return list
	}
	return []liveAct{
		{"isolated leader", func() {
			at := place(n.leader())
			for _, o := range others(at) {
				cut([2]int{at, o}, [2]int{o, at})
			}
		}},
		{"deaf leader", func() {
			at := place(n.leader())
			for _, o := range others(at) {
				cut([2]int{o, at})
			}
		}},
		{"mute leader", func() {
			at := place(n.leader())
			for _, o := range others(at) {
				cut([2]int{at, o})
			}
		}},
		{"bridge", func() {
			two := n.some(2)
			cut([2]int{place(two[0]), place(two[1])}, [2]int{place(two[1]), place(two[0])})
		}},
		{"one-way cut", func() {
			two := n.some(2)
			cut([2]int{place(two[0]), place(two[1])})
		}},
		{"clients cut off", func() {
			for _, o := range others(0) {
				cut([2]int{0, o}, [2]int{o, 0})
			}
		}},
		{"clients unanswered", func() {
			for _, o := range others(0) {
				cut([2]int{o, 0})
			}
		}},
		{"all cut", func() {
			for _, a := range others(0) {
				for _, b := range others(a) {
					cut([2]int{a, b})
				}
			}
		}},
	}
}
