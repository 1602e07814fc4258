package transfer

import (
	"slices"

	"github.com/ringraft/ringraft/internal/compressed"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// groupScope names the strings of a group that share a dictionary. The scope is the prefix of their rule, or else that of their database.
type groupScope struct {
	group uint64
	scope string
}

// scopeFinder knows which strings a cluster compresses. Nil stands for a cluster without compression.
type scopeFinder struct {
	placed *placement.Map
	rules  *rulematch.Matcher
}

func newScopeFinder(placed *placement.Map) *scopeFinder {
	compresses := func(r rule.Rule) bool { return r.Compress }
	if !placed.Settings.Compress && !slices.ContainsFunc(placed.Rules, compresses) {
		return nil
	}
	return &scopeFinder{placed: placed, rules: rulematch.New(placed.Rules)}
}

// find returns false if the leader would leave the string as it is.
func (f *scopeFinder) find(key, value []byte) (groupScope, bool) {
	if f == nil || !compressed.Suits(value) || op.KindOf(key) != op.ValueKind {
		return groupScope{}, false
	}
	_, name := database.Split(key)
	r := rule.Rule{Prefix: string(key[:len(key)-len(name)])}
	if i := f.rules.Match(key); i != rulematch.None {
		r = f.placed.Rules[i]
	}
	group := f.placed.GroupOf(f.placed.SlotOf(key))
	return groupScope{group, r.Prefix}, r.Compress || f.placed.Settings.Compress
}

// sampledBytes returns how much of a value a leader takes for its sample.
func sampledBytes(value []byte) int64 { return int64(min(len(value), compressed.SamplePart)) }
