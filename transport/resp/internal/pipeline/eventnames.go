package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// While keyspace events of writes are on, a series begins with their names. So a simple write needs no executor, and no node needs to know
// who listens. See op.AttachSeriesNames.

const (
	// writeEvents are the classes of keyspace events that have the names of commands.
	writeEvents = "g$lshztn"
	// maxNamedOps is how many operations fit into a series behind their names.
	maxNamedOps = op.MaxKeys - 1
)

// namesSeries reports whether series begin with names now.
func namesSeries(m *placement.Map) bool {
	return m.Settings.TellsOf(writeEvents) && compat.At(m.FeatureLevel).NamedSeries
}

// eventsNeedExecutor reports whether only the executor can give a write its events. inSeries says that it may get a series.
func eventsNeedExecutor(m *placement.Map, cmd *command.Spec, o op.Op, inSeries bool) bool {
	switch {
	case m.Settings.TellsOf(command.MissEvents):
		return true
	case !m.Settings.TellsOf(writeEvents), namesItself(m, o):
		return false
	case !inSeries, !namesSeries(m), !cmd.HasFixedEvents(o):
		return true
	}
	return op.Check(o, m.Limits()) != nil // it must get its own error, and not that of a series
}

// namesItself reports whether an operation needs no names, because those for writes of other protocols are right.
func namesItself(m *placement.Map, o op.Op) bool {
	if set, ok := o.(op.Set); ok {
		return set.TTL == 0 && m.Settings.TellsOf("$") && !m.Settings.TellsOf("n")
	}
	return o.Code() == op.CodeDelete || op.Has(o, op.ReadOnly)
}

// polls reports whether a step is one write that often changes nothing, such as a pop or SET NX. As a series, it would always be committed.
func polls(members []*unit) bool {
	first := members[0]
	idler, ok := first.op.(op.Idler)
	if len(members) > 1 || !ok || first.Category == "keyspace" { // DEL and EXPIRE usually find their key
		return false
	}
	return first.delivers || idler.MayIdle()
}

// seriesOf returns the operations of some calls, behind their names if a call needs those.
func seriesOf(hash op.Hash, count int, calls ...*call) op.Series {
	ops := make([]op.Op, 0, count+1)
	if slices.ContainsFunc(calls, func(c *call) bool { return c.named }) {
		const usualLine = len("$set gexpire\n")
		lines := make([]byte, 0, count*usualLine)
		for _, c := range calls {
			for i, o := range c.ops {
				lines = append(c.units[i].AppendEvents(lines, o), '\n')
			}
		}
		ops = append(ops, op.AttachSeriesNames(hash.SlotOf(calls[0].units[0].Key()), lines))
	}
	for _, c := range calls {
		ops = append(ops, c.ops...)
	}
	return op.Series{Ops: ops}
}

// dropNames removes the result of the names from that of a series.
func dropNames(res *op.Result) {
	if len(res.Results) > 0 {
		res.Results = res.Results[1:]
	}
}
