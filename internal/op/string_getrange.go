package op

// GetRange reads a part of the string at Key. Result: as of [Get], with only that part in Value.
type GetRange struct {
	Key []byte
	// Start and End are the positions of the first and the last byte, as in Redis's GETRANGE. Negative ones count from the end.
	Start, End int64
}

func (GetRange) Code() Code               { return CodeGetRange }
func (GetRange) NumSlots() int            { return 1 }
func (o GetRange) KeyAt(Hash, int) []byte { return o.Key }
func (o GetRange) Check(l Limits) *Error  { return l.CheckKey(o.Key) }

func (o GetRange) AppendTo(b []byte) []byte {
	return AppendInt(AppendInt(AppendBytes(b, o.Key), o.Start), o.End)
}

func (r *Decoder) getRange() Op {
	return GetRange{Key: r.Bytes("key"), Start: r.Int("start"), End: r.Int("end")}
}

// Within returns the part of a string of a length: its first position, and the one behind its last byte.
func (o GetRange) Within(length int) (from, to int) {
	start, end, n := o.Start, o.End, int64(length)
	if start < 0 && end < 0 && start > end {
		return 0, 0
	}
	if start < 0 {
		start = max(start+n, 0)
	}
	if end < 0 {
		end = max(end+n, 0)
	}
	if end = min(end, n-1); start > end {
		return 0, 0
	}
	return int(start), int(end) + 1
}

func (o GetRange) Read(v View) Result { return o.ReadKey(v) }

func (o GetRange) ReadKey(v Reader) Result {
	rec, found := v.Peek(o.Key)
	from, to := o.Within(rec.Length())
	if rec.IsPagedString() && to-from > MaxValueLimit {
		return Fail(errLongPart(to - from))
	}
	loaded := to - from
	if rec.Compressed { // it is decoded whole
		loaded = rec.Length()
	}
	if err := ReserveAnswer(v, loaded); err != nil {
		return Fail(err)
	}
	if !rec.IsPagedString() {
		return Get{}.Answer(loadPart(v, rec, from, to), found, v.Now())
	}
	part, err := pagedPart(v, o.Key, rec, from, to)
	if err != nil {
		return Fail(err)
	}
	return Get{}.Answer(Record{Value: part, Version: rec.Version, Deadline: rec.Deadline}, true, v.Now())
}
