package topology

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/portrange"
	"github.com/ringraft/ringraft/placement/roster"
)

// clusterLedBy has three nodes that hold all groups, and one group for each leader.
func clusterLedBy(hash op.Hash, leaders ...string) (*placement.Map, *roster.View) {
	m := &placement.Map{Hash: hash}
	known := &roster.View{Members: map[string]roster.Member{}, Leaders: map[uint64]roster.Leader{}}
	var replicas []placement.Replica
	for _, id := range []string{"n1", "n2", "n3"} {
		m.Nodes = append(m.Nodes, placement.Node{ID: id})
		replicas = append(replicas, placement.Replica{Node: id})
		known.Members[id] = roster.Member{Redis: id + ":6379", RedisCluster: id + ":7000", Ready: true}
	}
	for i, leader := range leaders {
		m.Groups = append(m.Groups, placement.Group{ID: uint64(i + 1), Replicas: replicas})
		known.Leaders[uint64(i+1)] = roster.Leader{Node: leader}
	}
	for slot := range op.Slots {
		m.Slots = append(m.Slots, uint64(1+slot*len(leaders)/op.Slots))
	}
	return m, known
}

func shown(v *View) string {
	var shares []string
	for _, s := range v.shares {
		text := fmt.Sprintf("%d-%d", s.first, s.last)
		for _, m := range s.nodes {
			text += " " + m.Node
		}
		shares = append(shares, text)
	}
	return strings.Join(shares, ", ")
}

func TestViewFollowsLeaders(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		leaders, down, portless string
		plain, cluster          string
	}{
		"two leaders":             {"n3 n1", "", "", "0-8191 n3 n1 n2, 8192-16383 n1 n2 n3", "0-8191 n3, 8192-16383 n1"},
		"one leader":              {"n1 n1", "", "", "0-8191 n1 n2 n3, 8192-16382 n1 n2 n3, 16383-16383 n2 n3 n1", "0-16383 n1 n2 n3"},
		"a dead leader":           {"n1 n3", "n1", "", "0-8191 n2 n3, 8192-16383 n3 n2", "0-8191 n2, 8192-16383 n3"},
		"a leader without a port": {"n1 n3", "", "n1", "0-8191 n2 n3, 8192-16383 n3 n2", "0-8191 n2, 8192-16383 n3"},
		"this node is cut off":    {"n1 n3", "n1 n3", "", "0-8191 n2, 8192-16383 n2", "0-8191 n1, 8192-16383 n3"},
		"this node has no port":   {"n1 n3", "", "n2", "", ""},
	} {
		m, known := clusterLedBy(op.XXHash, strings.Fields(tc.leaders)...)
		for node := range strings.FieldsSeq(tc.down) {
			known.Members[node] = roster.Member{Redis: node + ":6379", RedisCluster: node + ":7000", Down: true}
		}
		for node := range strings.FieldsSeq(tc.portless) {
			known.Members[node] = roster.Member{Ready: true}
		}
		if got := shown(NewView(m, known, Port{Node: "n2", Cluster: false})); got != tc.plain {
			t.Errorf("%s, plain port: %s, want %s", name, got, tc.plain)
		}
		m.Hash = op.RedisHash
		if got := shown(NewView(m, known, Port{Node: "n2", Cluster: true})); got != tc.cluster {
			t.Errorf("%s, cluster port: %s, want %s", name, got, tc.cluster)
		}
	}
}

func TestALeavingNodeRedirectsAllCommands(t *testing.T) {
	t.Parallel()
	for _, hash := range []op.Hash{op.XXHash, op.RedisHash} {
		m, known := clusterLedBy(hash, "n1", "n3")
		if err := NewView(m, known, Port{Node: "n2", Cluster: true}).Redirect(9000, true); err != nil {
			t.Errorf("%v: a follower answers a read with %v", hash, err)
		}
		m.Nodes[1].State = placement.Leaving
		if err := NewView(m, known, Port{Node: "n2", Cluster: true}).Redirect(9000, true); fmt.Sprint(err) != "MOVED 9000 n3:7000" {
			t.Errorf("%v: a leaving follower answers a read with %v", hash, err)
		}
	}
}

func TestEverySlotIsInOneShare(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 3, 4, 7, 1024} {
		m, known := clusterLedBy(op.XXHash, strings.Fields(strings.Repeat("n1 ", groups))...)
		next := 0
		for _, s := range NewView(m, known, Port{Node: "n1", Cluster: true}).shares {
			if size := s.last - s.first + 1; s.first != next || size < Slots/groups || size > Slots/groups+1 {
				t.Fatalf("%d groups: slots %d-%d after %d", groups, s.first, s.last, next)
			}
			next = s.last + 1
		}
		if next != Slots {
			t.Errorf("%d groups: the last slot is %d", groups, next-1)
		}
	}
}

func TestColdReplicasAndWitnessesGetNoClients(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		leader, self string
		witness      bool
		listed       int
	}{
		"a cold replica":           {"n1", "n2", false, 3},
		"a witness":                {"n1", "n2", true, 2},
		"at the witness":           {"n1", "n3", true, 3},
		"while the witness leads":  {"n3", "n2", true, 2},
		"at the witness, leading ": {"n3", "n3", true, 3},
	} {
		m, known := clusterLedBy(op.RedisHash, tc.leader)
		m.Groups[0].Cold = []string{"n3"}
		m.Nodes[2].Witness = tc.witness
		for _, clusterPort := range []bool{false, true} {
			v := NewView(m, known, Port{Node: tc.self, Cluster: clusterPort})
			if got := shown(v); got != "0-16383 n1 n2" || len(v.members) != tc.listed {
				t.Errorf("%s: %s of %d nodes, want n1 and n2 of %d", name, got, len(v.members), tc.listed)
			}
			if tc.self == "n3" && (v.Serves(0, true) || v.Role().IsMaster) {
				t.Errorf("%s: it serves keys, or says that it is a master", name)
			}
		}
	}
}

func TestASinglePortIsNoReplicaIfItIsGoingToLead(t *testing.T) {
	t.Parallel()
	for leaders, want := range map[string]string{"n2 n2": "0-16383 n2 n3", "n2": "0-16383 n2 n1 n3"} {
		m, known := clusterLedBy(op.RedisHash, strings.Fields(leaders)...)
		if got := shown(NewView(m, known, Port{Node: "n2", Cluster: true})); got != want {
			t.Errorf("led by %s: %s, want %s", leaders, got, want)
		}
	}
}

func TestARangeListsAPortForEachReplica(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		n3     roster.Member
		change func(*placement.Map)
		want   string
	}{
		"ready":          {n3: roster.Member{Ready: true, Ports: portrange.Table{0, 2, 1}}, want: "7001 of n2 online, 7002 of n1 online"},
		"an old card":    {n3: roster.Member{Ready: true, Ports: portrange.Table{2, 9, 0}}, want: "7000 of n2 online, 7002 of n1 online"},
		"starting":       {n3: roster.Member{Ports: portrange.Table{1, 2}}, want: "7000 of n1 loading, 7001 of n2 loading"},
		"down":           {n3: roster.Member{Down: true, Ports: portrange.Table{1, 2}}, want: "7000 of n1 fail, 7001 of n2 fail"},
		"a single port":  {n3: roster.Member{Ready: true}, want: "7000 of n3 online"},
		"leaving":        {roster.Member{Ready: true, Ports: portrange.Table{1, 2}}, func(m *placement.Map) { m.Nodes[2].State = placement.Leaving }, ""},
		"a cold replica": {roster.Member{Ready: true, Ports: portrange.Table{1, 2}}, func(m *placement.Map) { m.Groups[0].Cold = []string{"n3"} }, "7001 of n2 online"},
	} {
		m, known := clusterLedBy(op.RedisHash, "n1", "n2")
		for _, node := range []string{"n1", "n2"} {
			known.Members[node] = roster.Member{RedisCluster: node + ":7000", Ready: true, Ports: portrange.Table{1, 2, 0}}
		}
		tc.n3.RedisCluster = "n3:7000"
		known.Members["n3"] = tc.n3
		if tc.change != nil {
			tc.change(m)
		}
		var ports []string
		for _, port := range NewView(m, known, Port{Node: "n1", Cluster: true}).members {
			if port.Node == "n3" {
				ports = append(ports, fmt.Sprint(port.number, " of ", cmp.Or(port.master, port).Node, " ", port.health()))
			}
		}
		if got := strings.Join(ports, ", "); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestARemovedNodeRedirectsToTheLastMasters(t *testing.T) {
	t.Parallel()
	m, known := clusterLedBy(op.RedisHash, "n1")
	for node := range known.Members {
		known.Members[node] = roster.Member{RedisCluster: node + ":7000", Down: true}
	}
	known.Leaders[1] = roster.Leader{Node: "n1", Former: true}
	known.Members["n4"] = roster.Member{RedisCluster: "n4:7000", Ready: true}
	err := NewView(m, known, Port{Node: "n4", Cluster: true}).Redirect(9, false)
	if fmt.Sprint(err) != "MOVED 9 n1:7000" {
		t.Errorf("it answers %v", err)
	}
}

func TestNoClientIsSentToANodeThatCannotServeIt(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reach map[string]roster.Reach
		want  string
	}{
		"a replica is cut off from the leader": {map[string]roster.Reach{"n3": {CutOff: true}}, "0-16383 n1 n2"},
		"its port is blocked":                  {map[string]roster.Reach{"n3": {Blocked: [3]string{roster.ClusterPort: "timeout"}}}, "0-16383 n1 n2"},
		"only its plain port is":               {map[string]roster.Reach{"n3": {Blocked: [3]string{roster.RedisPort: "timeout"}}}, "0-16383 n1 n2 n3"},
		"this node is cut off from the leader": {map[string]roster.Reach{"n1": {Down: true, Running: true}, "n2": {CutOff: true}}, "0-16383 n1 n3"},
	} {
		m, known := clusterLedBy(op.RedisHash, "n1")
		for node, reach := range test.reach {
			member := known.Members[node]
			member.Reach = reach
			known.Members[node] = member
		}
		known.Leaders[1] = roster.Leader{Node: "n1", Former: test.reach["n1"].Down}
		v := NewView(m, known, Port{Node: "n2", Cluster: true})
		if got := shown(v); got != test.want || fmt.Sprint(v.Redirect(0, false)) != "MOVED 0 n1:7000" {
			t.Errorf("%s: %s and %v, want %s and a redirect to n1", name, got, v.Redirect(0, false), test.want)
		}
	}
}
