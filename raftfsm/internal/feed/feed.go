package feed

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Feed has the last events of a group, in chunks of encoded memory.
type Feed struct {
	most   int       // bytes of chunks
	chunks []chunk   // the oldest first
	size   int       // of chunks, in bytes
	start  op.Cursor // in front of the oldest event that is kept
	next   op.Cursor // of the next event of the entry that is being applied
	end    op.Cursor // behind the last complete entry
	Waits  Waits

	// No burst of writes displaces the events of these two feeds. They have no such feeds themselves.
	messages  *Feed // the values of op.AttachMessages
	evictions *Feed // the events op.WhyEvicted once more
}

// chunk has events, one after the other: the length of the event in four bytes, and the event as
// [op.AppendEvent] encodes it.
type chunk struct {
	first op.Cursor // of its first event
	data  []byte
	// dictionaries are those of its compressed values. The group may remove one before a reader comes.
	dictionaries []*compressed.Dictionary
}

const (
	// minBytes is the minimum size of a feed, in bytes.
	minBytes = 128 << 10
	// chunkShare is which part of a feed is in one chunk, at most. chunkBytes is the usual maximum, since a reader skips what is in front
	// of its cursor.
	chunkShare = 16
	chunkBytes = 64 << 10
	// eventsBytes ends an answer, and lookBytes a search for events.
	eventsBytes = 256 << 10
	lookBytes   = 256 << 10
)

// The sizes of the feeds of messages and of evictions, as parts of that of changes.
const (
	messageShare  = 4
	evictionShare = 8
)

// New returns a feed that keeps about so many bytes of changes.
func New(most int) *Feed {
	first := op.Cursor{Index: 1}
	messages := &Feed{most: max(most/messageShare, minBytes), end: first}
	evictions := &Feed{most: max(most/evictionShare, minBytes), end: first}
	return &Feed{most: max(most, minBytes), end: first, messages: messages, evictions: evictions}
}

// Of returns the feed that a read asks for.
func (f *Feed) Of(o op.Follow) *Feed {
	switch {
	case o.Prefix && string(o.Key) == op.LoggedMessages:
		return f.messages
	case o.Prefix && string(o.Key) == op.EvictedKeys:
		return f.evictions
	}
	return f
}

// HeldBytes returns the memory of all three feeds.
func (f *Feed) HeldBytes() int { return f.size + f.messages.size + f.evictions.size }

// Index returns that of the entry being applied.
func (f *Feed) Index() uint64 { return f.next.Index }

// AddMessages adds the value of an op.AttachMessages to the feed of messages.
func (f *Feed) AddMessages(key, value []byte) {
	f.messages.Add(&op.Event{Why: op.WhySet, Key: key, Value: value})
	f.messages.Waits.Changed([]byte(op.LoggedMessages), 0)
}

// AddEviction adds a key to the feed of evictions.
func (f *Feed) AddEviction(key []byte) {
	f.evictions.Add(&op.Event{Why: op.WhyEvicted, Key: key})
	f.evictions.Waits.Changed([]byte(op.EvictedKeys), 0)
}

// overflows reports whether the oldest chunk must go for a new one, which f.size includes. A message can be larger than its whole feed, so
// that feed counts neither its oldest nor its newest chunk.
func (f *Feed) overflows(newChunk int) bool {
	switch {
	case len(f.chunks) == 0:
		return false
	case f.messages == nil:
		return f.size-cap(f.chunks[0].data)-newChunk > f.most
	}
	return f.size > f.most
}

// Begin is called before an entry is applied.
func (f *Feed) Begin(index uint64) {
	f.next = op.Cursor{Index: index}
	if f.start == (op.Cursor{}) {
		f.start = f.next
	}
	if f.messages != nil {
		f.messages.Begin(index)
		f.evictions.Begin(index)
	}
}

// Complete is called when the state is that of index. Then readers may see its events.
func (f *Feed) Complete(index uint64) {
	f.end = op.Cursor{Index: index + 1}
	if f.start == (op.Cursor{}) {
		f.start = f.end
	}
	f.Waits.wake()
	if f.messages != nil {
		f.messages.Complete(index)
		f.evictions.Complete(index)
	}
}

// Reset drops all events, since the state was replaced by that of a snapshot.
func (f *Feed) Reset() {
	f.chunks, f.size, f.start = nil, 0, op.Cursor{}
	f.Waits.ChangedAll()
	if f.evictions != nil {
		f.evictions.Reset()
		f.messages.Reset()
	}
}

// StartAt declares that an empty feed lacks no event from an index on.
func (f *Feed) StartAt(index uint64) {
	f.start = op.Cursor{Index: index}
	f.messages.start = f.start
	f.evictions.start = f.start
}

// Add appends an event, and drops the oldest ones if there are too many.
func (f *Feed) Add(e *op.Event) { f.add(e, 0) }

// add puts flags into the length of the event.
func (f *Feed) add(e *op.Event, flags uint32) {
	e.At = f.next
	last := len(f.chunks) - 1
	most := 4 + 64 + len(e.Key) + min(len(e.Value), op.EventValue) // bytes
	if op.KindOf(e.Key) == op.NamesKind {
		most += len(e.Value)
	}
	if last < 0 || cap(f.chunks[last].data)-len(f.chunks[last].data) < most {
		last = f.grow(most)
	}
	data := f.chunks[last].data
	at := len(data)
	data = op.AppendEvent(append(data, 0, 0, 0, 0), e)
	binary.BigEndian.PutUint32(data[at:], uint32(len(data)-at-4)|flags)
	f.chunks[last].data = data
	f.next.Number++
}

// grow adds a chunk for at least n bytes, and returns its position. In small groups, chunks are small.
// It takes the memory of a chunk that it drops, if that fits.
func (f *Feed) grow(n int) (last int) {
	size := max(n, 4<<10, min(f.most/chunkShare, chunkBytes, f.size))
	var data []byte
	for f.size += size; f.overflows(size); {
		data = f.chunks[0].data
		f.size -= cap(data)
		f.chunks[0] = chunk{}
		f.chunks = f.chunks[1:]
		f.start = f.next
		if len(f.chunks) > 0 {
			f.start = f.chunks[0].first
		}
	}
	if cap(data) != size {
		data = make([]byte, 0, size)
	}
	f.chunks = append(f.chunks, chunk{first: f.next, data: reuse.Empty(data)})
	return len(f.chunks) - 1
}

// Events returns the first events that o asks for, of complete entries.
func (f *Feed) Events(o op.Follow) op.Events { return f.events(o, f.end) }

// Pending reports whether the entry that is being applied may have made an event that o asks for.
func (f *Feed) Pending(o op.Follow) bool {
	if o.From.Compare(f.end) < 0 {
		o.From = f.end
	}
	found := f.events(o, f.next)
	return len(found.Encoded) > 0 || found.More || found.Gone
}

// events returns the first events that o asks for, of those in front of end.
func (f *Feed) events(o op.Follow, end op.Cursor) op.Events {
	switch {
	case o.From == op.Cursor{}:
		return op.Events{Next: end}
	case o.From.Compare(end) >= 0: // this replica is behind the one that gave the cursor
		return op.Events{Next: o.From}
	case o.From.Compare(f.start) < 0:
		return op.Events{Next: f.start, Gone: true}
	}
	found, looked, n := op.Events{Next: end}, 0, 0
	later, _ := slices.BinarySearchFunc(f.chunks, o.From, func(c chunk, from op.Cursor) int {
		return cmp.Or(c.first.Compare(from), -1)
	})
	for _, chunk := range f.chunks[max(0, later-1):] {
		for data := chunk.data; len(data) > 0; {
			head := binary.BigEndian.Uint32(data)
			size := 4 + int(head&^compressedEvent)
			event := data[4:size]
			data = data[size:]
			at := op.EventCursor(event)
			switch {
			case at.Compare(o.From) < 0:
				continue
			case at.Compare(end) >= 0: // of an entry that is being applied
				return found
			case n == o.Limit || looked > lookBytes || len(found.Encoded) > eventsBytes:
				found.Next, found.More = at, true
				return found
			}
			looked += size
			if !o.Matches(op.EventKey(event)) {
				continue
			}
			switch {
			case o.KeysOnly:
				found.Encoded = op.AppendEventWithoutValue(found.Encoded, event)
			case head&compressedEvent != 0:
				found.Encoded = chunk.appendPlainEvent(found.Encoded, event)
			default:
				found.Encoded = append(found.Encoded, event...)
			}
			n++
		}
	}
	return found
}
