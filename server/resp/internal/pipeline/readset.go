package pipeline

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// readSet says what a unit is expected to read in the executor. A wrong guess costs only round trips.
type readSet uint8

const (
	readsNothing readSet = iota
	readsItsRecords
	readsAnything
)

func (u *unit) readSet() readSet {
	switch {
	case u.op != nil:
		return readSetOf(u.op)
	case u.Has(command.ReadsNothing):
		return readsNothing
	case u.Has(command.Deletes), u.Lookup == command.LookUpValues:
		return readsItsRecords
	}
	return readsAnything
}

func readSetOf(o op.Op) readSet {
	set, isSet := o.(op.Set)
	switch {
	case isSet && set.Cond.Kind == op.CondNone && !set.KeepTTL:
		return readsNothing
	case o.Code() == op.CodeElement, o.Code() == op.CodeElements:
		return readsAnything
	}
	return readsItsRecords
}
