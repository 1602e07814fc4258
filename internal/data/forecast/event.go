package forecast

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// Kind says what has happened to a key. Nodes exchange these numbers.
type Kind uint8

// The kinds.
const (
	Read    Kind = iota // counts as a hit or miss, and is a use
	Peek                // counts as a hit or miss, and is no use; only nodes of release 1.5 send it
	Use                 // only a use, such as a read in a script
	Write               // sets the deadline too
	Update              // a write that keeps the deadline
	Delete              // also of a key that does not exist, since a larger cache may have it
	Evict               // by the real cache
	Expire              // the same
	flushDB             // of a whole database
)

// Event is one access to a sampled key.
type Event struct {
	Hash      uint64 // of the key
	Time      int64
	Size      int64 // with all elements of a collection
	Deadline  int64 // 0 is none
	Rule      uint16
	Database  uint16
	Kind      Kind
	Found     bool // the real cache had the key before
	Evictable bool

	index    uint64 // of the last log entry that was complete
	sequence int    // of its arrival at the model
}

func (e *Event) isRead() bool { return e.Kind <= Use }

// position orders the events of all replicas: the reads of a state come before the writes of the next entry.
func (e *Event) position() uint64 {
	if e.isRead() {
		return 2 * e.index
	}
	return 2*e.index + 1
}

func compareEvents(a, b *Event) int {
	if a.position() != b.position() {
		return cmp.Compare(a.position(), b.position())
	}
	if a.Time != b.Time {
		return cmp.Compare(a.Time, b.Time)
	}
	return a.sequence - b.sequence
}

// Events have a binary form, because reflection would cost more than their simulation.
type Events []Event

const encodedEventBytes = 47

// MarshalBinary never fails.
func (events Events) MarshalBinary() ([]byte, error) {
	b := make([]byte, 0, len(events)*encodedEventBytes)
	for _, e := range events {
		for _, n := range [...]uint64{e.Hash, uint64(e.Time), uint64(e.Size), uint64(e.Deadline), e.index} {
			b = binary.BigEndian.AppendUint64(b, n)
		}
		b = binary.BigEndian.AppendUint16(b, e.Rule)
		b = binary.BigEndian.AppendUint16(b, e.Database)
		b = append(b, byte(e.Kind), bit(e.Found), bit(e.Evictable))
	}
	return b, nil
}

// UnmarshalBinary keeps no reference to data.
func (events *Events) UnmarshalBinary(data []byte) error {
	if len(data)%encodedEventBytes != 0 {
		return fmt.Errorf("sampled events have %d bytes, want a multiple of %d", len(data), encodedEventBytes)
	}
	*events = make(Events, 0, len(data)/encodedEventBytes)
	for b := range slices.Chunk(data, encodedEventBytes) {
		*events = append(*events, Event{
			Hash:      binary.BigEndian.Uint64(b),
			Time:      int64(binary.BigEndian.Uint64(b[8:])),
			Size:      int64(binary.BigEndian.Uint64(b[16:])),
			Deadline:  int64(binary.BigEndian.Uint64(b[24:])),
			index:     binary.BigEndian.Uint64(b[32:]),
			Rule:      binary.BigEndian.Uint16(b[40:]),
			Database:  binary.BigEndian.Uint16(b[42:]),
			Kind:      Kind(b[44]),
			Found:     b[45] != 0,
			Evictable: b[46] != 0,
		})
	}
	return nil
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// Batch is what one replica has seen in one step.
type Batch struct {
	Events Events  `codec:"events,omitempty"`
	Totals []Total `codec:"totals,omitempty"`
	// Shifts has the rules whose sampling rate the replica has had to lower, with their new shift.
	Shifts map[uint16]uint8 `codec:"shifts,omitempty"`
	Index  uint64           `codec:"index"` // of the last log entry that was complete
}

// Total counts all reads under a rule, sampled or not.
type Total struct {
	Rule   uint16 `codec:"rule"`
	Hits   uint64 `codec:"hits"`
	Misses uint64 `codec:"misses"`
}
