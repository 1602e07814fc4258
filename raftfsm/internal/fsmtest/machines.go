package fsmtest

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/rule"
)

// Failer is what helpers need of testing.TB and of rapid.T.
type Failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// AtLevel returns the settings with the switches of a feature level.
func AtLevel(level uint64, s op.GroupSettings) op.GroupSettings {
	on := compat.At(level).Switches()
	return op.GroupSettings{
		MaxBytes: s.MaxBytes, Epoch: s.Epoch, Eviction: s.Eviction, Rules: s.Rules,
		Corrected: on.Corrected, LikeRedis: on.LikeRedis, DensePages: on.DensePages, Routine: on.Routine, Compact: on.Compact,
		SafeEviction: on.SafeEviction, LongRecords: on.LongRecords, Tenants: on.Tenants, LenientLocks: on.LenientLocks,
		SafeDefaults: on.SafeDefaults,
	}
}

// Current returns the settings with the switches of a new cluster. Only tests of older levels use others.
func Current(s op.GroupSettings) op.GroupSettings { return AtLevel(compat.Newest, s) }

func NewFSM() *raftfsm.FSM { return Limited(op.DefaultMaxBytes) }

func Limited(maxBytes int64) *raftfsm.FSM { return LimitedAt(compat.Newest, maxBytes) }

func LimitedAt(level uint64, maxBytes int64) *raftfsm.FSM {
	return raftfsm.New(raftfsm.Config{Group: "g", Settings: AtLevel(level, op.GroupSettings{MaxBytes: maxBytes})})
}

func WithCompact(compact bool) op.GroupSettings {
	return op.GroupSettings{MaxBytes: 1 << 30, Epoch: 1, Corrected: true, LikeRedis: true, DensePages: true, Routine: true, Compact: compact}
}

func Configured(t Failer, maxBytes int64, corrected bool) *raftfsm.FSM {
	f := NewFSM()
	Do(t, f, 1, groupop.Configure{Settings: op.GroupSettings{MaxBytes: maxBytes, Corrected: corrected}})
	return f
}

func Flushable(limit int64, policy rule.Policy, rules ...rule.Rule) *raftfsm.FSM {
	settings := WithRules(limit, policy, rules...).Settings
	return raftfsm.New(raftfsm.Config{Settings: settings})
}

func WithPagedStrings(limit int64, policy rule.Policy, rules ...rule.Rule) *raftfsm.FSM {
	return raftfsm.New(raftfsm.Config{Group: "g", Settings: WithRules(limit, policy, rules...).Settings})
}

func CurrentSettings(maxBytes int64) op.GroupSettings {
	return Current(op.GroupSettings{MaxBytes: maxBytes})
}

// twins apply the same entries. Only one can read its log, so the other keeps the records of a restore in memory.
type twins struct {
	Logged, Plain *raftfsm.FSM
	entries       [][]byte
	Reread        int
}

func NewTwins(settings op.GroupSettings) *twins {
	w := &twins{Logged: raftfsm.New(raftfsm.Config{Settings: settings}), Plain: raftfsm.New(raftfsm.Config{Settings: settings})}
	w.Logged.UseLog(func(index uint64) ([]byte, error) {
		w.Reread++
		return w.entries[index-1], nil
	})
	return w
}

func (w *twins) Do(t Failer, time int64, ops ...op.Write) []op.Result {
	entry := EntryOf(time, nil, ops...)
	w.entries = append(w.entries, entry)
	results, others := ApplyEntry(t, w.Logged, entry), ApplyEntry(t, w.Plain, entry)
	if fmt.Sprint(results) != fmt.Sprint(others) || w.Logged.Mark() != w.Plain.Mark() {
		t.Fatalf("%v: %+v at %+v with a log, %+v at %+v without", ops, results, w.Logged.Mark(), others, w.Plain.Mark())
	}
	return results
}

func WithRules(limit int64, policy rule.Policy, rules ...rule.Rule) groupop.Configure {
	return groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit, Eviction: op.Eviction(policy), Rules: op.NewGroupRules(rules, op.Slots)})}
}
