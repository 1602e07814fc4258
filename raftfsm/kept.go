package raftfsm

// KeptBytes returns the logical bytes of the record at key and of its pages, or 0 if they can be evicted. A write that replaces the
// record frees that much of the room that eviction cannot free.
func (s *state) KeptBytes(key []byte) int64 {
	r := s.records.ref(s.slotHash.SlotOf(key), key)
	_, evictable := s.records.partitions.Classify(key, r.Kind, r.Protected, r.Deadline != 0)
	if r.Stamp == 0 || evictable || s.records.absent(key, &r.Item, s.time) {
		return 0
	}
	return s.records.partitions.sizeOf(&r)
}
