package txn

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/messagelog"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// This file gives the Pub/Sub messages of a transaction a place in the order of each group. See package messagelog.

// loggedMessages is the last operation of a transaction that publishes.
type loggedMessages struct {
	record messagelog.Record
	id     uint64
}

// cutMessages separates the messages, if any, from the other operations.
func cutMessages(ops []op.Op) ([]op.Op, *loggedMessages) {
	if len(ops) == 0 {
		return ops, nil
	}
	last := len(ops) - 1
	record, id, found := messagelog.Of(ops[last])
	if !found {
		return ops, nil
	}
	return ops[:last], &loggedMessages{record, id}
}

// placeMessages adds the messages to the home part, and a marker to each other part. Markers have no place among the results.
func (t *transaction) placeMessages(o txnop.Txn) {
	if t.messages == nil {
		return
	}
	last := len(o.Then) - 1
	t.home.ops = append(t.home.ops, o.Then[last])
	t.home.places = append(t.home.places, last)
	marker := messagelog.Record{Home: t.attempt.Home}
	for _, p := range t.others {
		if p.group != t.home.group {
			p.ops = append(p.ops, marker.Attach(p.slot, t.messages.id))
		}
	}
}

// decidedOps returns the operations of the home part, once the other parts are prepared.
func (t *transaction) decidedOps() []op.Op {
	if t.messages == nil {
		return t.home.ops
	}
	record := t.messages.record
	for _, p := range t.others {
		record.Prepared = append(record.Prepared, p.prepared)
	}
	ops := slices.Clone(t.home.ops)
	ops[len(ops)-1] = record.Attach(t.attempt.Home, t.messages.id)
	return ops
}
