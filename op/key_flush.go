package op

// Flush removes the keys of some databases of Redis clients from a group, with their media types. They are absent at once. Sweeps free
// their memory later, unless that takes less than Limit steps of a [Sweep]. See docs/decisions/0101-flush.md.
//
// Result: Unmet means that keys may be left, and the sender must delete them. Either a transaction has locked them, or the group lacks the
// setting Compact.
type Flush struct {
	// Slots are all that the sender expects the group to have, in ascending order. So the flush is refused if a split has moved some.
	Slots     []uint16
	Databases uint16 // bit n stands for database n
	Limit     int
}

func (Flush) Code() Code          { return CodeFlush }
func (o Flush) NumSlots() int     { return len(o.Slots) }
func (o Flush) Slot(i int) uint16 { return o.Slots[i] }

// Flushed returns the databases, and whether the keys are deleted one by one afterwards.
func (o Flush) Flushed() (databases uint16, keyByKey bool) { return o.Databases, false }

func (o Flush) Check(Limits) *Error {
	if len(o.Slots) == 0 {
		return Invalid("slots", "there are none")
	}
	return checkAtLeast("limit", int64(o.Limit), 0)
}

func (o Flush) AppendTo(b []byte) []byte {
	var bits [Slots / 8]byte
	for _, slot := range o.Slots {
		bits[slot/8] |= 1 << (slot % 8)
	}
	return appendInt(appendUint(appendBytes(b, bits[:]), uint64(o.Databases)), int64(o.Limit))
}

func (r *reader) flush() Op {
	bits := r.bytes("slots")
	databases := r.uint("databases")
	o := Flush{Databases: uint16(databases), Limit: int(r.int("limit"))}
	if len(bits) != Slots/8 || databases != uint64(o.Databases) {
		r.fail("flush: needs a bit for each of %d slots, and for each of %d databases", Slots, len(DatabaseCounts{}))
		return o
	}
	for slot := range uint16(Slots) {
		if bits[slot/8]&(1<<(slot%8)) != 0 {
			o.Slots = append(o.Slots, slot)
		}
	}
	return o
}

func (o Flush) Apply(s State) Result {
	if !switchesOf(s).Compact {
		return Result{Unmet: true}
	}
	return Result{Unmet: !asGroup(s).Flush(o)}
}

// NoteFlush changes nothing. It comes before a flush that deletes keys one by one, so that the archive finds each flush in the log.
type NoteFlush struct {
	OnSlot    uint16 // one of the group
	Databases uint16 // as in Flush
}

func (NoteFlush) Code() Code          { return CodeNoteFlush }
func (NoteFlush) NumSlots() int       { return 1 }
func (o NoteFlush) Slot(int) uint16   { return o.OnSlot }
func (NoteFlush) Check(Limits) *Error { return nil }

// Flushed is as [Flush.Flushed].
func (o NoteFlush) Flushed() (databases uint16, keyByKey bool) { return o.Databases, true }

func (o NoteFlush) AppendTo(b []byte) []byte {
	return appendUint(appendUint(b, uint64(o.OnSlot)), uint64(o.Databases))
}

func (r *reader) noteFlush() Op {
	slot := r.slot("slot")
	databases := r.uint("databases")
	if databases != uint64(uint16(databases)) {
		r.fail("note-flush: there are only %d databases", len(DatabaseCounts{}))
	}
	return NoteFlush{OnSlot: slot, Databases: uint16(databases)}
}

func (o NoteFlush) Apply(s State) Result {
	asGroup(s).NoteFlush(o)
	return Result{}
}
