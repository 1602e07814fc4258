package clusterop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

func TestCompressStaysAwayFromGroups(t *testing.T) {
	for _, prefix := range []string{"cache:", string(database.Prefix(200))} {
		plain := rule.Rule{Prefix: prefix}
		small := rule.Rule{Prefix: prefix, Compress: true}
		if op.NewGroupRules([]rule.Rule{small}, op.Slots) != op.NewGroupRules([]rule.Rule{plain}, op.Slots) {
			t.Errorf("%q: the option changes what groups store", prefix)
		}
	}
}

func TestSavedBytesCountOncePerGroup(t *testing.T) {
	replica := func(group uint64) ReplicaStatus {
		usage := rule.Usage{Bytes: 100, Saved: 250}
		return ReplicaStatus{Group: group, Rules: &RuleReport{Rules: []rule.Status{{Default: true, Usage: usage}}}}
	}
	node := NodeStatus{Replicas: []ReplicaStatus{replica(1), replica(2)}}
	got := RuleStatuses(nil, 0, []NodeStatus{node, node})[0]
	if got.Saved != 500 || got.Ratio() != 3.5 {
		t.Errorf("saved %d bytes at a ratio of %v, want 500 and 3.5", got.Saved, got.Ratio())
	}
}
