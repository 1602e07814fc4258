package collection

import "encoding/binary"

// StreamPairs builds the arguments of stream|copy for a new stream. An id is its two numbers, and times are in ms.
type StreamPairs struct {
	Args [][]byte

	made, group uint64 // the numbers of the last group or consumer, and of the last group
}

func appendWords(b []byte, list ...uint64) []byte {
	for _, word := range list {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return b
}

// Entry adds an entry with names and values in turn.
func (s *StreamPairs) Entry(id [2]uint64, fields [][]byte) {
	s.Args = append(s.Args, entryKey(entryID{id[0], id[1]}), entryOf(fields))
}

// Group adds a consumer group.
func (s *StreamPairs) Group(name []byte, last [2]uint64, read int64) {
	s.made++
	s.group = s.made
	s.Args = append(s.Args, groupKey(name), appendWords(nil, s.group, last[0], last[1], uint64(read)))
}

// Consumer adds a consumer to the last group.
func (s *StreamPairs) Consumer(name []byte, seen int64) {
	s.made++
	s.Args = append(s.Args, consumer{name: name, group: s.group}.key(), appendWords(nil, s.made, uint64(seen), uint64(seen)))
}

// Pending adds a pending entry to the last consumer.
func (s *StreamPairs) Pending(id [2]uint64, since, times int64) {
	at := entryID{id[0], id[1]}
	s.Args = append(s.Args, pendingKey(s.group, at), appendWords(nil, s.made, uint64(since), uint64(times)), ownedKey(s.made, at), []byte{})
}

// End adds what XSETID sets. It must come after all groups.
func (s *StreamPairs) End(last, maxDeleted [2]uint64, added int64) {
	s.Args = append(s.Args, []byte("a"), appendWords(nil, last[0], last[1], maxDeleted[0], maxDeleted[1], uint64(added), s.made))
}
