package op

import "cmp"

// Expire changes the time to live of Key. Result: Found reports whether the key exists; Version and
// TTL are the new ones.
type Expire struct {
	Key []byte
	TTL int64 // ms to live from the entry's time on; 0 is for ever
	// Lock is set by Redis clients. A sticky record becomes a lock of theirs if it is within the limits now, as after SETNX and EXPIRE.
	// Set has checked that there is room for it. Others may have taken that room since, so there is a reserve, see [Ration].
	Lock bool
	Cond Cond
	// Deadline is as in [Set]. It needs Lock.
	Deadline int64
}

func (Expire) Code() Code               { return CodeExpire }
func (Expire) NumSlots() int            { return 1 }
func (o Expire) KeyAt(Hash, int) []byte { return o.Key }
func (o Expire) ValueBytes() int        { return len(o.Cond.Value) }

// AbsoluteDeadline returns Key and Deadline.
func (o Expire) AbsoluteDeadline() (key []byte, deadline int64) { return o.Key, o.Deadline }

func (o Expire) Check(l Limits) *Error {
	if o.Deadline != 0 && !o.Lock {
		return Invalid("deadline", "is for Redis clients only")
	}
	return cmp.Or(l.CheckKey(o.Key), o.Cond.check(l), checkTTL(o.TTL), checkDeadline(o.Deadline, o.TTL))
}

func (o Expire) AppendTo(b []byte) []byte {
	b = AppendBytes(b, o.Key)
	if o.Lock { // [ttl]
		b = AppendArray(b, 1)
	}
	return o.Cond.AppendTo(appendExpiry(b, o.TTL, o.Deadline))
}

func (r *Decoder) expire() Op {
	o := Expire{Key: r.Bytes("key")}
	if o.Lock = r.Wrapped(); o.Lock {
		r.Tuple("ttl", 1)
	}
	o.TTL, o.Deadline = r.expiry()
	o.Cond = r.cond()
	return o
}

func (o Expire) Apply(s State) Result { return o.apply(s) }

func (o Expire) apply(s Records) Result {
	rec, found, res, ok := o.Cond.judge(s, o.Key)
	if !ok {
		return res
	}
	if !found {
		return Result{}
	}
	deadline := expiryTime(o.TTL, o.Deadline, s.Now())
	if state, inLog := s.(State); inLog && rec.EndsWithFields() { // elsewhere, Amend changes the root
		return o.storeRoot(state, rec.WithOwnDeadline(deadline))
	}
	becomesLock := o.Lock && rec.Sticky && rec.Length() <= MaxLockToken && EndsSoon(deadline, s.Now())
	version := s.Amend(o.Key, deadline, rec.Protected || becomesLock)
	return Result{Found: true, Version: version, TTL: o.TTL}
}

// Grows spares a transaction its rehearsal. That counts the whole record, because the write may not evict it.
func (o Expire) Grows(s State) (int64, bool) {
	head, _ := s.Peek(o.Key)
	return s.Cost(len(o.Key), len(head.Value)), o.Cond.Kind == CondNone && !head.Sticky && !head.Lock && !head.EndsWithFields()
}

// storeRoot replaces a root by one of the same size, so it needs no room.
func (o Expire) storeRoot(s State, root Record) Result {
	var version uint64
	if err := s.Surely(0, func() { version, _, _ = s.Store(o.Key, root) }); err != nil {
		return Fail(err)
	}
	return Result{Found: true, Version: version, TTL: o.TTL}
}

// expiryTime returns the deadline of a write. One that has passed on the way to the log becomes the next millisecond.
func expiryTime(ttl, deadline, now int64) int64 {
	if deadline == 0 {
		return afterTTL(ttl, now)
	}
	return min(max(deadline, now+1), now+MaxTTL)
}

func checkDeadline(deadline, ttl int64) *Error {
	if deadline < 0 || deadline > 0 && ttl == 0 {
		return Invalid("deadline", "is %d; it must be positive, and come with a ttl", deadline)
	}
	return nil
}

// appendExpiry appends ttl, or [ttl, deadline].
func appendExpiry(b []byte, ttl, deadline int64) []byte {
	if deadline == 0 {
		return AppendInt(b, ttl)
	}
	return AppendInt(AppendInt(AppendArray(b, 2), ttl), deadline)
}

func (r *Decoder) expiry() (ttl, deadline int64) {
	if !r.Wrapped() {
		return r.Int("ttl"), 0
	}
	r.Tuple("ttl", 2)
	ttl = r.Int("ttl")
	deadline = r.Int("deadline")
	if deadline == 0 { // it would pass Check, and older nodes cannot read it
		r.Fail("deadline: is 0")
	}
	return ttl, deadline
}
