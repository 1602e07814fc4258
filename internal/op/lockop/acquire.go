package lockop

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// Acquire asks for a lock. Result: Version is the token, with which all others are asked for; Found reports
// whether the lock is held, Number is how many hold it or wait before this place. The tokens of
// successive holders grow.
//
// If the lock is busy and Wait is not set, the result is Unmet: Value is the owner of the holder, Version
// its token, and TTL the time until its lease ends.
type Acquire struct {
	Name  []byte
	Units int64 // to take, of Of; both are MaxUnits for an exclusive lock
	Of    int64
	TTL   int64 // of the lease, in ms
	Wait  bool
	Owner []byte // for people; nobody can ask twice as the same owner. It may be empty
}

func (Acquire) Code() op.Code { return op.CodeAcquire }
func (Acquire) NumSlots() int { return 1 }

func (o Acquire) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

// lacks: a transaction waits for nothing.
func (o Acquire) Lacks() op.Traits {
	if o.Wait {
		return op.InTxn
	}
	return 0
}

func (o Acquire) Check(op.Limits) *op.Error {
	switch {
	case o.Of < 1 || o.Of > op.MaxUnits:
		return op.Invalid("of", "is %d units; a lock has 1 to %d", o.Of, op.MaxUnits)
	case o.Units < 1 || o.Units > o.Of:
		return op.Invalid("units", "is %d; it must lie between 1 and %d, all that the lock has", o.Units, o.Of)
	case len(o.Owner) > op.MaxOwner:
		return op.Invalid("owner", "has %d bytes; the limit is %d", len(o.Owner), op.MaxOwner)
	}
	return cmp.Or(op.CheckName(o.Name), checkLease(o.TTL))
}

func (o Acquire) AppendTo(b []byte) []byte {
	b = op.AppendInt(op.AppendInt(op.AppendBytes(b, o.Name), o.Units), o.Of)
	return op.AppendBytes(op.AppendBool(op.AppendInt(b, o.TTL), o.Wait), o.Owner)
}

// OutlastsOutage reports whether callers keep trying while the group has no majority.
func (o Acquire) OutlastsOutage() bool { return o.Wait }

func decodeAcquire(r *op.Decoder) op.Op {
	return Acquire{Name: r.Bytes("name"), Units: r.Int("units"), Of: r.Int("of"), TTL: r.Int("ttl"), Wait: r.Bool("wait"), Owner: r.Bytes("owner")}
}

func (o Acquire) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil { // a log must not hold it
		return op.Fail(err)
	}
	key := s.SlotHash().LockKey(o.Name)
	l, res, free := o.look(s, key)
	if res.Err != nil || !free && !o.Wait {
		return res
	}
	if len(l.places) >= op.MaxPlaces {
		return op.Fail(&op.Error{Kind: op.KindConflict, Field: "name", Message: "so many hold the lock or wait for it that there is no place left"})
	}
	res = op.Result{Found: free, Number: int64(len(l.places))}
	p := place{lease: uint32(o.TTL), units: uint32(o.Units), holds: free, owner: o.Owner}
	p.extend(s.Now())
	l.units = uint32(o.Of)
	l.places = append(l.places, p)
	var err *op.Error
	if res.Version, err = l.store(s, key); err != nil {
		return op.Fail(err)
	}
	return res
}

// look returns the lock, and whether it can be had at once. If not, res is the answer to those who do not
// wait.
func (o Acquire) look(v op.View, key []byte) (l lock, res op.Result, free bool) {
	l = readLock(v, key)
	l.judge(graceOf(v))
	if len(l.places) == 0 {
		return l, res, true
	}
	if l.units != uint32(o.Of) {
		return l, op.Fail(&op.Error{Kind: op.KindConflict, Field: "of", Message: "differs from the units that the lock has for those who hold it now"}), false
	}
	for _, p := range l.places {
		if len(o.Owner) > 0 && bytes.Equal(p.owner, o.Owner) {
			return l, op.Fail(&op.Error{Kind: op.KindConflict, Field: "owner", Message: "has the lock already, or waits for it; renew it with its token, or ask as another owner"}), false
		}
	}
	first, last := l.places[0], l.places[len(l.places)-1]
	if last.holds && uint32(o.Units) <= l.free() {
		return l, res, true
	}
	return l, op.Result{Unmet: true, Version: first.token, Value: first.owner, TTL: op.UntilDeadline(first.deadline, v.Now())}, false
}

func (o Acquire) MayIdle() bool { return !o.Wait }

func (o Acquire) Idle(v op.View) (op.Result, bool) {
	_, res, free := o.look(v, v.SlotHash().LockKey(o.Name))
	return res, !free
}

// Renew extends the lease of whoever holds a lock or waits for it. Result: Version is the token; Found
// reports whether the lock is held now, Number is as in [Acquire]. If the lease has ended, the result is
// Unmet. Such a lease cannot be extended, even if nobody else has the lock.
type Renew struct {
	Name  []byte
	Token uint64
	TTL   int64 // of the lease from now on; 0 is as before, Forever is without end
}

// Forever is the lease that does not end.
const Forever = -1

func (Renew) Code() op.Code { return op.CodeRenew }
func (Renew) NumSlots() int { return 1 }

func (o Renew) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func (o Renew) Check(op.Limits) *op.Error {
	if o.TTL == 0 || o.TTL == Forever {
		return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token))
	}
	return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token), checkLease(o.TTL))
}

func CheckToken(token uint64) *op.Error {
	if token == 0 {
		return op.Invalid("token", "is 0; it is the number that came with the lock")
	}
	return nil
}

func (o Renew) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendUint(op.AppendBytes(b, o.Name), o.Token), o.TTL)
}

// OutlastsOutage is true: callers keep trying while the group has no majority, or the lock would be lost.
func (Renew) OutlastsOutage() bool { return true }

func decodeRenew(r *op.Decoder) op.Op {
	return Renew{Name: r.Bytes("name"), Token: r.Uint("token"), TTL: r.Int("ttl")}
}

func (o Renew) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err)
	}
	key := s.SlotHash().LockKey(o.Name)
	l := readLock(s, key)
	l.judge(graceOf(s))
	i := l.find(o.Token)
	if i < 0 {
		return op.Result{Unmet: true}
	}
	p := &l.places[i]
	switch {
	case o.TTL == Forever:
		p.deadline = 0
	case o.TTL > 0:
		p.lease = uint32(o.TTL)
		fallthrough
	default:
		p.extend(s.Now())
	}
	if _, err := l.store(s, key); err != nil {
		return op.Fail(err)
	}
	return op.Result{Version: o.Token, Found: p.holds, Number: l.before(i)}
}

// before returns how many hold the lock or wait before the place i, 0 if that one holds the lock.
func (l *lock) before(i int) int64 {
	if l.places[i].holds {
		return 0
	}
	return int64(i)
}

// Release gives a lock back, or stops waiting for it. The next ones get it in the same entry. Result: Found
// reports whether the token had a place. So a late release never frees a newer lock.
type Release struct {
	Name   []byte
	Token  uint64
	Broken bool // an operator takes the lock away; the events of the cluster tell it
}

func (Release) Code() op.Code               { return op.CodeRelease }
func (Release) NumSlots() int               { return 1 }
func (o Release) Check(op.Limits) *op.Error { return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token)) }
func (o Release) AppendTo(b []byte) []byte {
	return op.AppendBool(op.AppendUint(op.AppendBytes(b, o.Name), o.Token), o.Broken)
}

func (o Release) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func decodeRelease(r *op.Decoder) op.Op {
	return Release{Name: r.Bytes("name"), Token: r.Uint("token"), Broken: r.Bool("broken")}
}

func (o Release) Apply(s op.State) op.Result {
	key := s.SlotHash().LockKey(o.Name)
	l := readLock(s, key)
	i := l.find(o.Token)
	if i < 0 {
		return op.Result{}
	}
	existed := !l.places[i].ended(graceOf(s))
	l.places = slices.Delete(l.places, i, i+1)
	l.judge(graceOf(s))
	version, err := l.store(s, key)
	if err != nil {
		return op.Fail(err)
	}
	return op.Result{Found: existed, Version: version}
}
