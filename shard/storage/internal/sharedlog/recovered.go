package sharedlog

import "github.com/hashicorp/raft"

// After a start, Raft reads each entry twice before it is applied, but needs only its type and term. Open has just read and checked all
// entries, so it remembers that much of those that are expensive to read.

// longCommand is the least length of such a command, in bytes.
const longCommand = 2 << 10

// recoveredTerms has the terms of a segment's long commands by offset. An entry that is replaced or moved gets a new place, so no term
// can be out of date.
type recoveredTerms map[uint32]uint64

func (t recoveredTerms) note(p placed) {
	if p.entry.Type == raft.LogCommand && len(p.entry.Data) >= longCommand {
		t[p.off] = p.entry.Term
	}
}

// RecoveredCommand returns the term of an entry without reading it, if the entry is a long command that Open has found.
func (v *View) RecoveredCommand(i uint64) (term uint64, ok bool) {
	p, _ := v.at(i) // no segment has the zero place
	if seg := v.log.chain.get(p.segment); seg != nil {
		term, ok = seg.recovered[p.off]
	}
	return term, ok
}
