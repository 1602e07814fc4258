package exec

import "slices"

// footprintCost is the memory of a key in a footprint, in bytes.
const footprintCost = 32

// footprint is what the next attempt learns from a lost one.
type footprint struct {
	keys      [][]byte
	deadlines []int64 // of the records that were read, in group time
	skew      int64   // see timing
}

func (p *proposal) footprint() *footprint {
	if p.remains != nil {
		return p.remains
	}
	f := footprint{keys: make([][]byte, len(p.tx.entries)), skew: p.largestSkew()}
	for i, e := range p.tx.entries {
		f.keys[i] = e.key
		if e.stored.Deadline != 0 {
			f.deadlines = append(f.deadlines, e.stored.Deadline+e.shift)
		}
	}
	return &f
}

// hasDeadlineBetween reports whether a record expires between two group times.
func (f *footprint) hasDeadlineBetween(from, to int64) bool {
	return slices.ContainsFunc(f.deadlines, func(deadline int64) bool { return from < deadline && deadline <= to })
}
