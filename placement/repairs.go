package placement

import "slices"

// A repair gives a group back a copy that it lacks. It never waits behind a split: a split can take minutes, and cannot finish at all
// while one of its replicas is damaged. So the split is aborted, and planned again later. See docs/decisions/0048-splits.md.

// BlockingSplits returns the splits in progress that must be aborted, so that more repairs can begin now. Splits that are in no repair's
// way continue.
func (m Map) BlockingSplits(r Report) []Proposal {
	var splits []Proposal
	for _, g := range m.Groups {
		if g.Dividing() {
			splits = append(splits, Proposal{g.ID, *g.Change})
		}
	}
	if len(splits) == 0 {
		return nil
	}
	possible := m.withoutChanges(splits).countRepairs(r)
	if possible <= m.countRepairs(r) {
		return nil
	}
	for i := len(splits) - 1; i >= 0; i-- {
		others := slices.Delete(slices.Clone(splits), i, i+1)
		if m.withoutChanges(others).countRepairs(r) >= possible {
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
func (m Map) countRepairs(r Report) int {
	p := newPlanner(m, r)
	p.meet(p.replaceLost, p.addMissing, p.wakeForOutage)
	return len(p.found) + p.countReaderRepairs()
}

// countReaderRepairs returns how many broken or lost readers can be replaced now.
func (p *planner) countReaderRepairs() (count int) {
	if len(p.Readers) == 0 {
		return 0
	}
	for _, next := range p.nextReaders(p.Report, p.space, p.found) {
		old := next.Change.Drop
		if old != nil && (p.gone(*old) || p.Broken[Site{next.Group, old.Node}]) {
			count++
		}
	}
	return count
}
