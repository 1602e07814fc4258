package audit

import (
	"context"
	"errors"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
)

func TestAClosingReplicaWritesNoUncomparedSnapshot(t *testing.T) {
	t.Parallel()
	ctx, closeReplica := context.WithCancel(t.Context())
	defer closeReplica()
	m := &placement.Map{Groups: []placement.Group{{ID: 1, Cold: []string{"n3"}}}}
	au := New(&group.Group{ID: 1, Map: func() *placement.Map { return m }, Context: ctx, FSM: raftfsm.New(raftfsm.Config{})}, new(Replays))
	au.Start(new(consensus.Replica))
	if err := au.Approve(ctx, 7); err != nil || !au.isDoubtful() {
		t.Errorf("while it runs: err = %v, doubtful = %v; want a doubtful snapshot", err, au.isDoubtful())
	}
	closeReplica()
	if err := au.Approve(ctx, 8); !errors.Is(err, context.Canceled) {
		t.Errorf("while it closes: err = %v, want %v", err, context.Canceled)
	}
}

func TestOutvoted(t *testing.T) {
	t.Parallel()
	const a, b, c = 1, 2, 3
	for name, tc := range map[string]struct {
		mine   uint64
		leader bool
		others []ballot
		want   bool
	}{
		"all agree":                         {a, false, []ballot{{a, true}, {a, false}}, false},
		"follower against two":              {a, false, []ballot{{b, true}, {b, false}}, true},
		"leader against two followers":      {a, true, []ballot{{b, false}, {b, false}}, true},
		"one of two that agree":             {a, false, []ballot{{a, false}, {b, true}}, false},
		"follower alone with the leader":    {a, false, []ballot{{b, true}}, true},
		"leader alone with one follower":    {a, true, []ballot{{b, false}}, false},
		"follower alone with a follower":    {a, false, []ballot{{b, false}}, false},
		"three that differ, not the leader": {a, false, []ballot{{b, true}, {c, false}}, true},
		"three that differ, the leader":     {a, true, []ballot{{b, false}, {c, false}}, false},
		"nobody else is known":              {a, false, nil, false},
		"two against two, with the leader":  {a, false, []ballot{{a, true}, {b, false}, {b, false}}, false},
	} {
		if got := outvoted(tc.mine, tc.leader, tc.others); got != tc.want {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}
