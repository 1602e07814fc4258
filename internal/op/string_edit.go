package op

// Edit is a [Set] whose value is described by its differences from the old one. Nodes use it to commit the changes of a transaction to
// a large string. Result: as of Set. See docs/decisions/0089-executor.md.
type Edit struct {
	Key []byte
	// Base is the version of the string that the new value begins with. With 0, it begins with nothing, whatever is at Key.
	Base    uint64
	Length  int64    // of the new value, in bytes. It is not shorter than the base, and has zeros behind it
	Extents []Extent // are written over that, in their order
	// These are as in Set.
	TTL, Deadline            int64
	KeepTTL, Protect, Sticky bool
}

// Extent is some bytes of a string, and their position.
type Extent struct {
	At    int64
	Bytes []byte
}

const (
	// extentCost is what the encoding adds to an extent, in bytes, at most.
	extentCost = 10
	maxExtents = 1 << 20
)

func (Edit) Code() Code               { return CodeEdit }
func (Edit) NumSlots() int            { return 1 }
func (o Edit) KeyAt(Hash, int) []byte { return o.Key }

func (o Edit) ValueBytes() (n int) {
	for _, x := range o.Extents {
		n += len(x.Bytes) + extentCost
	}
	return n
}

// set returns the operation that stores the new value.
func (o *Edit) set(value []byte) Set {
	return Set{Key: o.Key, Value: value, TTL: o.TTL, Deadline: o.Deadline, KeepTTL: o.KeepTTL, Protect: o.Protect, Sticky: o.Sticky}
}

func (o Edit) Check(l Limits) *Error {
	return o.check(l, !o.Protect)
}

func (o *Edit) check(l Limits, paged bool) *Error {
	limit := l.MaxValue
	if paged {
		limit = l.MaxString()
	}
	if o.Length < 0 || o.Length > int64(limit) {
		return Invalid("length", "is %d; it must lie between 0 and %d (setting max-value-bytes)", o.Length, limit)
	}
	for _, x := range o.Extents {
		if x.At < 0 || x.At > o.Length-int64(len(x.Bytes)) {
			return Invalid("extents", "%d bytes at %d lie outside a value of %d", len(x.Bytes), x.At, o.Length)
		}
	}
	return o.set(nil).Check(l)
}

func (o Edit) AppendTo(b []byte) []byte {
	b = AppendInt(AppendUint(AppendBytes(b, o.Key), o.Base), o.Length)
	b = AppendArray(b, 2*len(o.Extents))
	for _, x := range o.Extents {
		b = AppendBytes(AppendInt(b, x.At), x.Bytes)
	}
	b = AppendBool(appendExpiry(b, o.TTL, o.Deadline), o.KeepTTL)
	return AppendBool(AppendBool(b, o.Protect), o.Sticky)
}

func (r *Decoder) edit() Op {
	o := Edit{Key: r.Bytes("key"), Base: r.Uint("base"), Length: r.Int("length")}
	for n := r.pairs("extents", maxExtents); n > 0 && r.err == nil; n-- {
		o.Extents = append(o.Extents, Extent{At: r.Int("at"), Bytes: r.Bytes("bytes")})
	}
	o.TTL, o.Deadline = r.expiry()
	o.KeepTTL = r.Bool("keep_ttl")
	o.Protect = r.Bool("protect")
	o.Sticky = r.Bool("sticky")
	return o
}

// base returns the record of the string that the new value begins with, and whether the new value is in pages. It checks the operation
// once more: a log must not hold a position that no value can have.
func (o *Edit) base(s State, lookup func(key []byte) (Record, bool)) (old Record, paged bool, err *Error) {
	if o.Base != 0 {
		old, _ = lookup(o.Key)
	}
	paged = old.IsPagedString() || getsPages(s, o.Key, o.Protect, int(o.Length))
	if err := o.check(Limits{MaxValue: MaxValueLimit}, paged && !o.Protect); err != nil {
		return old, paged, err
	}
	if old.Version != o.Base || old.isCollection() || int64(old.Length()) > o.Length || paged && o.Protect {
		return old, paged, Invalid("base", "the extents do not fit the record")
	}
	return old, paged, nil
}

// Grows spares a transaction its rehearsal, which would copy the string once more.
func (o Edit) Grows(s State) (int64, bool) {
	_, paged, err := o.base(s, s.Peek)
	if paged {
		return mostBytesOfString(s, o.Key, int(o.Length)), err == nil
	}
	return s.Cost(len(o.Key), int(o.Length)), err == nil
}

func (o Edit) Apply(s State) Result {
	old, paged, err := o.base(s, s.Lookup)
	if err != nil {
		return Fail(err)
	}
	if paged {
		return o.applyToPages(s, old)
	}
	first := o.Length
	for _, x := range o.Extents {
		first = min(first, x.At)
	}
	value := s.Draft(o.Key, old.Value, int(first), int(o.Length))
	for _, x := range o.Extents {
		copy(value[x.At:], x.Bytes)
	}
	return o.set(value).apply(s)
}

func (o *Edit) applyToPages(s State, base Record) Result {
	text := draftString(s, o.Key, base)
	o.writeTo(text)
	replaced, found := s.Peek(o.Key)
	rec := Record{Deadline: expiryTime(o.TTL, o.Deadline, s.Now()), Sticky: o.Sticky}
	if o.KeepTTL && found {
		rec.Deadline = replaced.OwnDeadline()
	}
	return text.store(s, o.Key, rec, Result{Found: found})
}

func (o *Edit) writeTo(text *pagedString) {
	text.Write(int(o.Length), nil)
	for _, x := range o.Extents {
		text.Write(int(x.At), x.Bytes)
	}
}
