package resp

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// statusOf returns a node's status, its replicas' groups and roles given as "1:leader".
func statusOf(node string, replicas ...string) op.NodeStatus {
	s := op.NodeStatus{Node: node, State: "up", Redis: node + ".example:6379"}
	for i, text := range replicas {
		r := op.ReplicaStatus{Term: uint64(i)}
		if _, err := fmt.Sscanf(strings.Replace(text, ":", " ", 1), "%d %s", &r.Group, &r.Role); err != nil {
			panic(err) // it stands in a test
		}
		s.Replicas = append(s.Replicas, r)
	}
	return s
}

// shown is a view in short: first-last with the nodes, the leader first, ! if none leads.
func shown(v view) string {
	var b strings.Builder
	for _, s := range v.shares {
		fmt.Fprintf(&b, "%d-%d", s.first, s.last)
		if !s.led {
			b.WriteString("!")
		}
		for _, m := range s.nodes {
			b.WriteString(" " + m.node)
		}
		b.WriteString("\n")
	}
	return strings.TrimSpace(b.String())
}

func TestViewFollowsLeaders(t *testing.T) {
	t.Parallel()
	down := op.NodeStatus{Node: "n1", State: "down"}
	silent := statusOf("n2", "1:leader", "2:follower")
	silent.Redis = ""
	late := statusOf("n3", "1:leader", "2:follower")
	late.Replicas[0].Term = 9
	for _, tc := range []struct {
		name  string
		nodes []op.NodeStatus
		want  string
	}{
		{
			"leaders first, then the others by name",
			[]op.NodeStatus{statusOf("n3", "1:leader", "2:follower"), statusOf("n1", "1:follower", "2:leader"), statusOf("n2", "1:follower", "2:follower")},
			"0-8191 n3 n1 n2\n8192-16383 n1 n2 n3",
		},
		{
			"a node that is down is left out, and so is one without an address",
			[]op.NodeStatus{down, silent, statusOf("n3", "1:follower", "2:leader")},
			"0-8191 n3\n8192-16383 n3",
		},
		{
			"beside a single leader, a follower has one slot",
			[]op.NodeStatus{statusOf("n1", "1:leader", "2:leader"), statusOf("n2", "1:follower", "2:follower")},
			"0-8191 n1 n2\n8192-16382 n1 n2\n16383-16383 n2 n1",
		},
		{
			"of two leaders the one of the later term",
			[]op.NodeStatus{statusOf("n1", "1:leader", "2:leader"), late},
			"0-8191 n3 n1\n8192-16383 n1 n3",
		},
		{
			"without a leader another replica, without replicas the node asked",
			[]op.NodeStatus{down, statusOf("n2"), statusOf("n3", "1:candidate")},
			"0-8191! n3\n8192-16383! n2",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			v, err := newView(tc.nodes, []uint64{1, 2}, "n2")
			if got := shown(v); err != nil || got != tc.want {
				t.Errorf("got\n%s, %v\nwant\n%s", got, err, tc.want)
			}
		})
	}
	if _, err := newView([]op.NodeStatus{down}, []uint64{1}, "n1"); err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") {
		t.Errorf("without any address: %v, want CLUSTERDOWN", err)
	}
}

func TestEverySlotIsInOneShare(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 3, 4, 7, 1024} {
		ids := make([]uint64, groups)
		for i := range ids {
			ids[i] = uint64(i) + 1
		}
		v, err := newView([]op.NodeStatus{statusOf("n1")}, ids, "n1")
		if err != nil {
			t.Fatal(err)
		}
		next := 0
		for _, s := range v.shares {
			if size := s.last - s.first + 1; s.first != next || size < redisSlots/groups || size > redisSlots/groups+1 {
				t.Fatalf("%d groups: slots %d-%d after %d", groups, s.first, s.last, next)
			}
			next = s.last + 1
		}
		if next != redisSlots {
			t.Errorf("%d groups: the last slot is %d", groups, next-1)
		}
	}
}

// toldNode is n2 of three nodes, and tells who leads their four groups.
type toldNode struct {
	standIn
	leaders [4]string
}

func (n *toldNode) ID() string         { return "n2" }
func (n *toldNode) Map() placement.Map { return threeNodes(len(n.leaders)) }
func (n *toldNode) MapEpoch() uint64   { return 1 }

func (n *toldNode) Answer(_ op.Request, reply op.Replier) {
	n.served.Add(1)
	var nodes []op.NodeStatus
	for i, id := range []string{"n1", "n2", "n3"} {
		s := op.NodeStatus{Node: id, State: "up", Redis: fmt.Sprintf("127.0.0.1:%d", 7001+i)}
		for group, leader := range n.leaders {
			role := map[bool]string{true: "leader", false: "follower"}[leader == id]
			s.Replicas = append(s.Replicas, op.ReplicaStatus{Group: uint64(group + 1), Role: role, Term: 1})
		}
		nodes = append(nodes, s)
	}
	reply.Reply(op.Result{Detail: op.EncodeDetail(nodes)})
}

// TestClusterCommandsTellOfAllNodes asks one node of three, then again when it leads no
// more.
func TestClusterCommandsTellOfAllNodes(t *testing.T) {
	t.Parallel()
	node := &toldNode{leaders: [4]string{"n1", "n2", "n3", "n1"}}
	server, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	ids := map[string]string{"n1": idOf("n1"), "n2": idOf("n2"), "n3": idOf("n3")}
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
	server.forget()
	c.want("CLUSTER NODES", line("n1", "master - 0 0 1 connected 0-4095 12288-16383")+
		line("n2", "myself,slave "+ids["n1"]+" 0 0 1 connected")+
		line("n3", "master - 0 0 1 connected 4096-8191 8192-12287"))
}

// TestManyLooksAreOneQuestion: those who look while the nodes are asked wait for that.
func TestManyLooksAreOneQuestion(t *testing.T) {
	t.Parallel()
	node := new(toldNode)
	server, _ := startServer(t, ServerConfig{Node: node})
	var looks sync.WaitGroup
	server.viewing.Lock()
	for range 100 {
		looks.Go(func() {
			if _, err := server.look(); err != nil {
				t.Error(err)
			}
		})
	}
	server.viewing.Unlock()
	looks.Wait()
	if n := node.served.Load(); n == 0 || n >= 100 {
		t.Errorf("the nodes were asked %d times by 100 who looked", n)
	}
}

// forget makes the next look ask the nodes.
func (s *Server) forget() {
	s.viewing.Lock()
	defer s.viewing.Unlock()
	s.viewed = s.viewed.Add(-2 * viewLife)
}
