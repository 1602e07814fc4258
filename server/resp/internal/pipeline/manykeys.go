package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// An MGET between two writes joins their series as one Get for each key, if all keys are in that group. A series is one entry, so those
// show one instant. The call then lists the unit once for each key. Any other MGET between writes needs the executor.

// maxSeriesKeys is how many keys such an MGET has at most.
const maxSeriesKeys = 64

// splitsIntoGets reports whether a command can be part of a series in that way.
func splitsIntoGets(m *placement.Map, u *unit) bool {
	if u.Lookup != command.LookUpValues || len(u.Args) > maxSeriesKeys || m.Settings.TellsOf(command.MissEvents) {
		return false
	}
	return !slices.ContainsFunc(u.Args, func(key []byte) bool { return len(key) == 0 || len(key) > op.MaxKey })
}

// opCount returns how many operations the unit has in a series.
func (u *unit) opCount() int {
	if u.splits {
		return len(u.Args)
	}
	return 1
}

// hasOneGroup reports whether the keys of a unit that splits belong to one group.
func (u *unit) hasOneGroup(m *placement.Map) bool {
	if len(m.Groups) == 1 {
		return true
	}
	group := m.Owner(m.SlotOf(u.Args[0]))
	return !slices.ContainsFunc(u.Args[1:], func(key []byte) bool { return m.Owner(m.SlotOf(key)) != group })
}

func (c *call) addGets(u *unit) {
	for _, key := range u.Args {
		c.units = append(c.units, u)
		c.ops = append(c.ops, op.Get{Key: key})
	}
	c.bytes += u.size
}

// renderValues gives a unit that splits its reply. A collection counts as missing.
func (c *call) renderValues(u *unit, results []op.Result) {
	size := wire.HeadSize
	for i := range results {
		res := &results[i]
		if res.Err != nil && res.Err.Field != op.FieldType {
			u.failWith(wire.ErrorOf(errorOfRead(res.Err)))
			return
		}
		size += len(res.Value) + 2*usualHead
	}
	c.out.B = make([]byte, 0, size)
	c.out.Array(len(results))
	for i := range results {
		res := &results[i]
		u.reads.NoteResult(res)
		c.out.Record(res.Value, res.Found && res.Err == nil)
	}
	u.setReply(c.out.B, c.pipeline.session.Account)
}
