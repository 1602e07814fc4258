package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/op"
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
func shown(v View) string {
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
			v, err := NewView(tc.nodes, []uint64{1, 2}, "n2")
			if got := shown(v); err != nil || got != tc.want {
				t.Errorf("got\n%s, %v\nwant\n%s", got, err, tc.want)
			}
		})
	}
	if _, err := NewView([]op.NodeStatus{down}, []uint64{1}, "n1"); err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") {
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
		v, err := NewView([]op.NodeStatus{statusOf("n1")}, ids, "n1")
		if err != nil {
			t.Fatal(err)
		}
		next := 0
		for _, s := range v.shares {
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
