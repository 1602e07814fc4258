package resp

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
)

// toldNode is n2 of three nodes, and tells who leads their four groups.
type toldNode struct {
	standIn
	leaders [4]string
}

func (n *toldNode) ID() string            { return "n2" }
func (n *toldNode) Others() []string      { return []string{"n1", "n3"} }
func (n *toldNode) Reachable(string) bool { return true }
func (n *toldNode) Map() placement.Map    { return threeNodes(len(n.leaders)) }
func (n *toldNode) MapEpoch() uint64      { return 1 }

func (n *toldNode) Roster() *roster.Roster {
	member := func(port int) roster.Member { return roster.Member{Redis: fmt.Sprint("127.0.0.1:", port), Ready: true} }
	describe := func() (_ roster.Member, claims []roster.Claim) {
		for group, leader := range n.leaders {
			claims = append(claims, roster.Claim{Group: uint64(group + 1), Term: 1, Node: leader})
		}
		return member(7002), claims
	}
	r := roster.New(context.Background(), roster.Config{Self: n.ID(), Others: n.Others, Reachable: n.Reachable, Describe: describe, Probes: noProbes})
	r.Handle("n1", roster.Card{Start: 1, Number: 1, Member: member(7001)})
	r.Handle("n3", roster.Card{Start: 1, Number: 1, Member: member(7003)})
	return r
}

// TestClusterCommandsTellOfAllNodes asks one node of three, then again when it leads no
// more.
func TestClusterCommandsTellOfAllNodes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, testClusterCommands)
}

func testClusterCommands(t *testing.T) {
	node := &toldNode{leaders: [4]string{"n1", "n2", "n3", "n1"}}
	listener := newPipes()
	startServer(t, ServerConfig{Node: node, Listener: listener})
	conn := listener.dial()
	defer conn.Close()
	c := &testClient{t, conn, bufio.NewReader(conn)}
	ids := map[string]string{"n1": topology.ID("n1"), "n2": topology.ID("n2"), "n3": topology.ID("n3")}
	ports := map[string]string{"n1": "7001", "n2": "7002", "n3": "7003"}
	line := func(id, rest string) string {
		return fmt.Sprintf("%s 127.0.0.1:%s@%s %s\n", ids[id], ports[id], ports[id], rest)
	}
	c.want("CLUSTER NODES", line("n1", "master - 0 0 1 connected 0-4095 12288-16383")+
		line("n2", "myself,master - 0 0 1 connected 4096-8191")+
		line("n3", "master - 0 0 1 connected 8192-12287"))
	for _, word := range []string{"cluster_state:ok", "cluster_slots_ok:16384", "cluster_known_nodes:3", "cluster_size:3"} {
		if got := c.do("CLUSTER INFO"); !strings.Contains(got, word) {
			t.Errorf("CLUSTER INFO: %q, want %s", got, word)
		}
	}
	slots := func(first, last int, nodes ...string) string {
		text := fmt.Sprintf("[:%d :%d", first, last)
		for _, id := range nodes {
			text += fmt.Sprintf(" [127.0.0.1 :%s %s []]", ports[id], ids[id])
		}
		return text + "]"
	}
	c.want("CLUSTER SLOTS", fmt.Sprint([]string{
		slots(0, 4095, "n1", "n2", "n3"), slots(4096, 8191, "n2", "n1", "n3"),
		slots(8192, 12287, "n3", "n1", "n2"), slots(12288, 16383, "n1", "n2", "n3"),
	}))
	shard := func(slots string, nodes ...string) string {
		text, role := "[slots "+slots+" nodes [", "master"
		for i, id := range nodes {
			text += fmt.Sprintf("%[1]s[id %[2]s ip 127.0.0.1 endpoint 127.0.0.1 role %[3]s health online port :%[4]s replication-offset :0]",
				strings.Repeat(" ", min(i, 1)), ids[id], role, ports[id])
			role = "replica"
		}
		return text + "]]"
	}
	c.want("CLUSTER SHARDS", fmt.Sprint([]string{
		shard("[:0 :4095 :12288 :16383]", "n1", "n2", "n3"), shard("[:4096 :8191]", "n2", "n1", "n3"), shard("[:8192 :12287]", "n3", "n1", "n2"),
	}))
	node.leaders[1] = "n3"
	c.want("CLUSTER NODES", line("n1", "master - 0 0 1 connected 0-4095 12288-16383")+
		line("n2", "myself,slave "+ids["n1"]+" 0 0 1 connected")+
		line("n3", "master - 0 0 1 connected 4096-8191 8192-12287"))
}

type unformedNode struct{ toldNode }

func (*unformedNode) Starting() error { return op.Unavailable("it waits for n3") }

func TestAStartingNodeClaimsNoSlots(t *testing.T) {
	t.Parallel()
	connect(t, new(unformedNode)).want("CLUSTER SLOTS", "-LOADING it waits for n3")
}
