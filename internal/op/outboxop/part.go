package outboxop

import (
	"encoding/binary"
	"iter"

	"github.com/ringraft/ringraft/internal/op"
)

// outboxPart is what a slot has of an outbox, beside the events.
type outboxPart struct {
	first uint64 // the number of the first event that there ever was; 0: there is no part
	next  uint64 // the number of the next event
	until int64  // when the last event expires; 0: never. None expires after a later one
	// gaps are the numbers that were skipped after a restore or a recovery, ascending. Each gap has two words: its first number, and the
	// first one behind it.
	gaps []byte
	// groups are the names of the groups of consumers that have read it, each with its length.
	groups []byte
}

// The encoding of a part is first, next, until and groups. If first has the bit withGaps, a word with the length of gaps follows until,
// and then gaps.
const (
	partSize = 3 * 8
	withGaps = 1 << 63
	gapSize  = 2 * 8
)

func partOf(v op.View, slot uint16, outbox []byte) outboxPart {
	rec, _ := v.Lookup(outboxKey(slot, outbox))
	return readPart(rec)
}

func readPart(rec op.Record) (p outboxPart) {
	if len(rec.Value) < partSize {
		return p
	}
	p.first, p.next, p.until, p.groups = op.WordAt(rec.Value, 0), op.WordAt(rec.Value, 1), int64(op.WordAt(rec.Value, 2)), rec.Value[partSize:]
	if p.first&withGaps != 0 && len(p.groups) >= 8 {
		rest := p.groups[8:]
		n := min(op.WordAt(p.groups, 0), uint64(len(rest))) / gapSize * gapSize
		p.first, p.gaps, p.groups = p.first&^withGaps, rest[:n:n], rest[n:]
	}
	return p
}

// size is the length of the part's encoding.
func (p outboxPart) size() int {
	if len(p.gaps) == 0 {
		return partSize + len(p.groups)
	}
	return partSize + 8 + len(p.gaps) + len(p.groups)
}

// record is the part as it is stored. Its deadline is a whole day, since another one for each event would cost more.
func (p outboxPart) record() op.Record {
	value := make([]byte, 0, p.size())
	for _, word := range [...]uint64{p.first, p.next, uint64(p.until)} {
		value = binary.BigEndian.AppendUint64(value, word)
	}
	if len(p.gaps) > 0 {
		binary.BigEndian.PutUint64(value, p.first|withGaps)
		value = append(binary.BigEndian.AppendUint64(value, uint64(len(p.gaps))), p.gaps...)
	}
	rec := op.Record{Value: append(value, p.groups...), Protected: true}
	if !p.isLasting() {
		rec.Deadline = (p.until + partTime) / day * day
	}
	return rec
}

// isLasting reports whether the part's events wait for all groups of consumers. Then neither the part nor what is known of a group expires.
func (p outboxPart) isLasting() bool { return p.first != 0 && p.until == 0 }

// skipTo gives the next event another number.
func (p *outboxPart) skipTo(number uint64) {
	p.gaps, p.next = append(p.gaps, op.Words(p.next, number)...), number
}

// runs returns the numbers that events have got, from one number on. Each run is its first number, and the first one behind it.
func (p outboxPart) runs(from uint64) iter.Seq2[uint64, uint64] {
	return func(yield func(first, end uint64) bool) {
		first := max(from, p.first)
		for gaps := p.gaps; len(gaps) > 0; gaps = gaps[gapSize:] {
			if end := op.WordAt(gaps, 0); first < end && !yield(first, end) {
				return
			}
			first = max(first, op.WordAt(gaps, 1))
		}
		if first < p.next {
			yield(first, p.next)
		}
	}
}

// count returns how many events have got a number from one on.
func (p outboxPart) count(from uint64) (n uint64) {
	for first, end := range p.runs(from) {
		n += end - first
	}
	return n
}
