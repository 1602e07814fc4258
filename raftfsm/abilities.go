package raftfsm

import (
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/compat/ability"
	"github.com/ringraft/ringraft/op"
)

// Package op asks for these interfaces at run time. Here the compiler checks that no method is missing.

type stateAbilities interface {
	op.State
	op.Quotas
	op.RootReader
	op.PageReader
	op.PageWriter
	ability.Reader[op.Hash, op.GroupClock, op.Workspace]
	ability.Writer
	ability.Group[op.SetClock, op.Flush, op.NoteFlush, op.Write, op.Result, op.Overdraft, op.Error]
}

type viewAbilities interface {
	op.View
	op.PageReader
	op.ScanGuide
	ability.Reader[op.Hash, op.GroupClock, op.Workspace]
	ability.GroupView[op.MeasureRule, op.Result]
}

var (
	_ stateAbilities = (*state)(nil)
	_ viewAbilities  = (*view)(nil)
	_ viewAbilities  = preview{}
)

func (s *state) Switches() compat.Switches {
	return compat.Switches{
		Corrected:    s.settings.Corrected,
		LikeRedis:    s.settings.LikeRedis,
		DensePages:   s.settings.DensePages,
		Routine:      s.settings.Routine,
		Compact:      s.settings.Compact,
		SafeEviction: s.settings.SafeEviction,
		LongRecords:  s.settings.LongRecords,
	}
}

// Switches leaves out the switches that concern only writes. A read changes no replica, so it need not wait for the first two.
func (v *view) Switches() compat.Switches {
	settings := &v.state.settings
	return compat.Switches{Corrected: true, LikeRedis: true, Routine: settings.Routine, Compact: settings.Compact}
}

// PageBytes returns 0. Sessions store the results of the log, so a change would need a switch.
func (s *state) PageBytes(uint16, uint64) int64 { return 0 }
