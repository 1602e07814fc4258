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
}

func (Expire) Code() Code         { return CodeExpire }
func (Expire) NumSlots() int      { return 1 }
func (o Expire) Slot(int) uint16  { return SlotOf(o.Key) }
func (o Expire) KeyAt(int) []byte { return o.Key }
func (o Expire) valueBytes() int  { return len(o.Cond.Value) }

func (o Expire) Check(l Limits) *Error {
	return cmp.Or(checkKey(o.Key), o.Cond.check(l), checkTTL(o.TTL))
}

func (o Expire) AppendTo(b []byte) []byte {
	b = appendBytes(b, o.Key)
	if o.Lock { // [ttl]
		b = appendArray(b, 1)
	}
	return o.Cond.appendTo(appendInt(b, o.TTL))
}

func (r *reader) expire() Op {
	o := Expire{Key: r.bytes("key")}
	if o.Lock = r.wrapped(); o.Lock { // since feature level ExpireLocks
		r.tuple("ttl", 1)
	}
	o.TTL, o.Cond = r.int("ttl"), r.cond()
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
	deadline := afterTTL(o.TTL, s.Now())
	becomesLock := o.Lock && rec.Sticky && len(rec.Value) <= MaxLockToken && EndsSoon(deadline, s.Now())
	version := s.Amend(o.Key, deadline, rec.Protected || becomesLock)
	return Result{Found: true, Version: version, TTL: o.TTL}
}
