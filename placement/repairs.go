package placement

import "slices"

// A repair gives a group back a copy that it lacks. It never waits behind a split: a split can take minutes, and cannot finish at all
// while one of its replicas is damaged. So the split is aborted, and planned again later. See docs/decisions/0048-splits.md.

// BlockingSplits returns the splits in progress that must be aborted, so that more repairs can begin now. Splits that are in no repair's
// way continue.
func (pl Planner) BlockingSplits() []Proposal {
	var splits []Proposal
	for _, g := range pl.cluster.Groups {
		if g.Dividing() {
			splits = append(splits, Proposal{g.ID, *g.Change})
		}
	}
	if len(splits) == 0 {
		return nil
	}
	possible := NewPlanner(pl.cluster.withoutChanges(splits), pl.report).countRepairs()
	if possible <= pl.countRepairs() {
		return nil
	}
	for i := len(splits) - 1; i >= 0; i-- {
		others := slices.Delete(slices.Clone(splits), i, i+1)
		if NewPlanner(pl.cluster.withoutChanges(others), pl.report).countRepairs() >= possible {
			splits = others
		}
	}
	return splits
}

func (m Map) withoutChanges(aborted []Proposal) Map {
	for _, p := range aborted {
		m = m.WithoutChange(p.Group, p.Change.ID, false)
	}
	return m.WithLimits()
}

// countRepairs returns how many repairs can begin now.
func (pl Planner) countRepairs() int {
	p := newRound(pl.cluster, pl.report)
	p.meet(p.replaceLost, p.addMissing, p.wakeForOutage)
	return len(p.found) + p.countReaderRepairs()
}

// countReaderRepairs returns how many broken or lost readers can be replaced now.
func (p *round) countReaderRepairs() (count int) {
	if len(p.Readers) == 0 {
		return 0
	}
	for _, next := range NewPlanner(p.Map, p.Report).nextReaders(p.space, p.found) {
		old := next.Change.Drop
		if old != nil && (p.Nodes.gone(*old) || p.Broken[Site{next.Group, old.Node}]) {
			count++
		}
	}
	return count
}
