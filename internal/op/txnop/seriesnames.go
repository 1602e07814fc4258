package txnop

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
)

// The operations of a [Series] run at the replicas, so their sender cannot know which keyspace events they cause. It lists those that each
// one has if it changes its key. The replicas make [op.EventNames] of them.

// seriesNames is the name of that list. The names of [op.Hash.AttachNames] and [op.AttachMessages] are longer.
const seriesNames = "series"

// AttachSeriesNames returns the first operation of a series. lines has a line for each later one, with its names separated by spaces.
// slot is any of the series.
func AttachSeriesNames(slot uint16, lines []byte) op.Attach {
	return op.Attach{Key: op.AttachedKey(slot, op.NamesKind, []byte(seriesNames)), Value: lines}
}

// namedSeries passes the names of a series to its state.
type namedSeries struct {
	state op.Group
	list  op.Attach
}

func (o Series) HasNames() bool {
	if len(o.Ops) == 0 {
		return false
	}
	list, attaches := o.Ops[0].(op.Attach)
	return attaches && op.KindOf(list.Key) == op.NamesKind && string(list.Key[op.AttachedHead:]) == seriesNames
}

// namesIn returns nil unless the series begins with names.
func (o Series) namesIn(s op.State) *namedSeries {
	state, hasFeed := s.(op.Group)
	if !hasFeed || !o.HasNames() {
		return nil
	}
	return &namedSeries{state, o.Ops[0].(op.Attach)}
}

// runNext is runAlone with the names in the next line. n may be nil.
func (n *namedSeries) runNext(s op.State, o op.Op) op.Result {
	if n == nil {
		return runAlone(s, o)
	}
	names, rest, _ := bytes.Cut(n.list.Value, []byte("\n"))
	n.list.Value = rest
	if keyed, ok := o.(op.Keyful); ok && keyed.NumSlots() == 1 {
		n.state.NameChange(n.list.Key, keyed.KeyAt(s.SlotHash(), 0), names)
	}
	res := runAlone(s, o)
	n.state.NameChange(nil, nil, nil)
	return res
}
