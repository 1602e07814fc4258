package raftfsm

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/op"
)

// feed has the last events of a group: what entries have done to the records of clients. Each replica makes the
// same events from the same log, so a cursor is good at all of them. How many of them a replica keeps
// is its own affair: they are in no snapshot and no digest.
//
// Events are in chunks of encoded memory. Readers find theirs under the read lock. Nothing is kept for
// them here.
type feed struct {
	most   int         // bytes of chunks
	chunks []feedChunk // the oldest first
	size   int         // of chunks, in bytes
	start  op.Cursor   // in front of the oldest event that is kept
	next   op.Cursor   // of the next event of the entry that is being applied
	end    op.Cursor   // behind the last complete entry
	waits  waits

	watches keyWatches
	onPage  func(key, old []byte) // see Config; may be nil

	// No burst of writes displaces the events of these two feeds. They have no such feeds themselves.
	messages  *feed // the values of op.AttachMessages
	evictions *feed // the events op.WhyEvicted once more

	flushLog flushLog
}

// feedChunk has events, one after the other: the length of the event in four bytes, and the event as
// [op.AppendEvent] encodes it.
type feedChunk struct {
	first op.Cursor // of its first event
	data  []byte
}

const (
	// leastFeed is the minimum size of a feed, in bytes.
	leastFeed = 128 << 10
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

func newFeed(most int) *feed {
	first := op.Cursor{Index: 1}
	messages := &feed{most: max(most/messageShare, leastFeed), end: first}
	evictions := &feed{most: max(most/evictionShare, leastFeed), end: first}
	return &feed{most: max(most, leastFeed), end: first, messages: messages, evictions: evictions}
}

// of returns the feed that a read asks for.
func (f *feed) of(o op.Follow) *feed {
	switch {
	case o.Prefix && string(o.Key) == op.LoggedMessages:
		return f.messages
	case o.Prefix && string(o.Key) == op.EvictedKeys:
		return f.evictions
	}
	return f
}

// heldBytes returns the memory of all three feeds.
func (f *feed) heldBytes() int { return f.size + f.messages.size + f.evictions.size }

func (f *feed) addEviction(key []byte) {
	f.evictions.add(&op.Event{Why: op.WhyEvicted, Key: key})
	f.evictions.waits.changed([]byte(op.EvictedKeys), 0)
}

// overflows reports whether the oldest chunk must go for a new one, which f.size includes. A message can be larger than its whole feed, so
// that feed counts neither its oldest nor its newest chunk.
func (f *feed) overflows(newChunk int) bool {
	switch {
	case len(f.chunks) == 0:
		return false
	case f.messages == nil:
		return f.size-cap(f.chunks[0].data)-newChunk > f.most
	}
	return f.size > f.most
}

// begin is called before an entry is applied.
func (f *feed) begin(index uint64) {
	f.next = op.Cursor{Index: index}
	if f.start == (op.Cursor{}) {
		f.start = f.next
	}
	if f.messages != nil {
		f.messages.begin(index)
		f.evictions.begin(index)
	}
}

// complete is called when the state is that of index. Then readers may see its events.
func (f *feed) complete(index uint64) {
	f.end = op.Cursor{Index: index + 1}
	if f.start == (op.Cursor{}) {
		f.start = f.end
	}
	f.waits.wake()
	if f.messages != nil {
		f.messages.complete(index)
		f.evictions.complete(index)
	}
}

// reset drops all events, since the state was replaced by that of a snapshot.
func (f *feed) reset() {
	f.chunks, f.size, f.start = nil, 0, op.Cursor{}
	f.waits.changedAll()
	f.watches.noteGap()
	if f.evictions != nil {
		f.evictions.reset()
	}
}

// add appends an event, and drops the oldest ones if there are too many.
func (f *feed) add(e *op.Event) {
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
	binary.BigEndian.PutUint32(data[at:], uint32(len(data)-at-4))
	f.chunks[last].data = data
	f.next.Number++
}

// grow adds a chunk with room for at least n bytes, and returns its position. In small groups, chunks are small.
// It takes the memory of a chunk that it drops, if that fits.
func (f *feed) grow(n int) (last int) {
	size := max(n, 4<<10, min(f.most/chunkShare, chunkBytes, f.size))
	var data []byte
	for f.size += size; f.overflows(size); {
		data = f.chunks[0].data
		f.size -= cap(data)
		f.chunks[0] = feedChunk{}
		f.chunks = f.chunks[1:]
		f.start = f.next
		if len(f.chunks) > 0 {
			f.start = f.chunks[0].first
		}
	}
	if cap(data) != size {
		data = make([]byte, 0, size)
	}
	f.chunks = append(f.chunks, feedChunk{first: f.next, data: reuse.Empty(data)})
	return len(f.chunks) - 1
}

// pending reports whether the entry that is being applied may have made an event that o asks for.
func (f *feed) pending(o op.Follow) bool {
	if o.From.Compare(f.end) < 0 {
		o.From = f.end
	}
	found := f.events(o, f.next)
	return len(found.Encoded) > 0 || found.More || found.Gone
}

// events returns the first events that o asks for, of those in front of end.
func (f *feed) events(o op.Follow, end op.Cursor) op.Events {
	switch {
	case o.From == op.Cursor{}:
		return op.Events{Next: end}
	case o.From.Compare(end) >= 0: // this replica is behind the one that gave the cursor
		return op.Events{Next: o.From}
	case o.From.Compare(f.start) < 0:
		return op.Events{Next: f.start, Gone: true}
	}
	found, looked, n := op.Events{Next: end}, 0, 0
	later, _ := slices.BinarySearchFunc(f.chunks, o.From, func(c feedChunk, from op.Cursor) int {
		return cmp.Or(c.first.Compare(from), -1)
	})
	for _, chunk := range f.chunks[max(0, later-1):] {
		for data := chunk.data; len(data) > 0; {
			size := 4 + int(binary.BigEndian.Uint32(data))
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
			if o.Matches(op.EventKey(event)) {
				found.Encoded = append(found.Encoded, event...)
				n++
			}
		}
	}
	return found
}
