package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// MGET and MSET need no executor if their keys belong to one group.
//
// A wide MSET that shares no commit is one operation. If its group refuses that, the executor finds the reason.
//
// An MGET that is part of a commit joins its series as one Get for each key. A series is one entry, so those show one instant. The call then
// lists the unit once for each key.

const (
	// maxSeriesKeys is how many keys such an MGET has at most.
	maxSeriesKeys = 64
	// leastPairs is how many keys such an MSET has at least. The executor joins smaller ones of many connections, which is as fast.
	leastPairs = 32
	// maxPairBytes is how many bytes of arguments such an MSET has at most.
	maxPairBytes = 256 << 10
)

// planPairs reports whether the only write of a step is an MSET that can go to its group as it is. It then sets the group. At a
// follower, the reads behind it would wait for the commit to arrive, which the executor spares them.
func (p *Pipeline) planPairs(u *unit, reads int) bool {
	isMSet := u.transaction == nil && u.Name == "mset" && len(u.Args)%2 == 0
	fits := len(u.Args) >= 2*leastPairs && len(u.Args) <= 2*op.MaxKeys && u.size <= maxPairBytes
	if !isMSet || !fits || p.batch.singly > 0 || p.session.Tracking != nil {
		return false
	}
	m := p.front.Cluster.Map()
	needsNames := m.Settings.TellsOf(writeEvents) && !namesItself(m, op.Set{})
	if needsNames || !inOneGroup(m, u.Args, 2) {
		return false
	}
	u.group = m.Owner(m.SlotOf(u.Key()))
	p.batch.naming = needsNoNames
	return reads == 0 || p.front.Leader.Leads(u.group)
}

func (c *call) addPairs(u *unit) {
	pairs := make([]op.Pair, len(u.Args)/2)
	for i := range pairs {
		pairs[i] = op.Pair{Key: u.Args[2*i], Value: u.Args[2*i+1]}
	}
	u.render = renderStored
	c.storesPairs = true
	c.units = append(c.units, u)
	c.ops = append(c.ops, op.MSet{Pairs: pairs})
	c.bytes += u.size
}

func renderStored(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.OK()
	}
}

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

// fitSeries reports whether all units still fit into one series if their MGETs are split.
func fitSeries(units []unit) bool {
	ops := 0
	for i := range units {
		ops += units[i].opCount()
	}
	return ops == len(units) || ops <= maxNamedOps
}

// inOneGroup reports whether keys belong to one group. They are every step-th of the arguments.
func inOneGroup(m *placement.Map, args [][]byte, step int) bool {
	if len(m.Groups) == 1 {
		return true
	}
	group := m.Owner(m.SlotOf(args[0]))
	for i := step; i < len(args); i += step {
		if m.Owner(m.SlotOf(args[i])) != group {
			return false
		}
	}
	return true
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
