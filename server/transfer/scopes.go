package transfer

import (
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/compresspolicy"
)

// groupScope names the strings of a group that share a dictionary.
type groupScope struct {
	group uint64
	scope string
}

// scopeFinder knows which strings a cluster compresses. Nil stands for a cluster without compression.
type scopeFinder struct{ policy *compresspolicy.Policy }

func newScopeFinder(placed *placement.Map) *scopeFinder {
	policy := compresspolicy.New(placed)
	if !policy.IsOn() {
		return nil
	}
	return &scopeFinder{policy}
}

// find returns false if the leader would leave the string as it is.
func (f *scopeFinder) find(key, value []byte) (groupScope, bool) {
	if f == nil || !compressed.Suits(value) || op.KindOf(key) != op.ValueKind {
		return groupScope{}, false
	}
	scope, compresses := f.policy.ScopeOf(key)
	placed := f.policy.Map
	return groupScope{placed.GroupOf(placed.SlotOf(key)), string(scope)}, compresses
}

// sampledBytes returns how much of a value a leader takes for its sample.
func sampledBytes(value []byte) int64 { return int64(min(len(value), compressed.SamplePart)) }
