package op

import (
	"bytes"
	"cmp"
)

// Reads of locks. They show what the last entry left, and no grant that is still to come. So whoever waits
// learns from a [Renew] that the lock has become free because a lease has ended.

// Place tells what became of a token. Result: Found reports whether it has a place; Number is how many hold
// the lock or wait before it, 0 if it holds the lock; TTL is how long its lease lasts, or for whoever
// waits, how long that of the first holder does. With Wait, the answer comes when the place
// holds the lock, or is gone.
type Place struct {
	Name  []byte
	Token uint64
	Wait  int64 // how long the answer may take, in ms
}

func (Place) Code() Code        { return CodePlace }
func (Place) NumSlots() int     { return 1 }
func (o Place) Patience() int64 { return o.Wait }
func (o Place) Check(Limits) *Error {
	return cmp.Or(checkName(o.Name), checkToken(o.Token), checkWait(o.Wait))
}
func (o Place) AppendTo(b []byte) []byte {
	return appendInt(appendUint(appendBytes(b, o.Name), o.Token), o.Wait)
}

func (o Place) KeyAt(h Hash, _ int) []byte { return h.lockKey(o.Name) }

func (r *reader) place() Op {
	return Place{Name: r.bytes("name"), Token: r.uint("token"), Wait: r.int("wait")}
}

func (o Place) Read(v View) Result {
	l, g := readLock(v, v.SlotHash().lockKey(o.Name)), graceOf(v)
	i := l.find(o.Token)
	if i < 0 || l.places[i].ended(g) {
		return Result{}
	}
	res := Result{Found: true, Version: o.Token, Number: l.before(i), TTL: untilDeadline(l.places[i].deadline, g.now)}
	if res.Number > 0 {
		res.TTL = untilDeadline(l.places[0].deadline, g.now)
	}
	return res
}

// passing is by how many ms each further one who waits looks later whether a lease has ended. So not all look
// at once.
const passing = 5

// Awaits: a lease that ends needs somebody who looks.
func (o Place) Awaits(h Hash, res *Result) (c Change, most int64, waits bool) {
	if !res.Found || res.Number == 0 {
		return Change{}, 0, false
	}
	if res.TTL > 0 {
		most = res.TTL + passing*(res.Number-1)
	}
	return Change{Key: h.lockKey(o.Name), Token: o.Token}, most, true
}

// Held makes sure that a token holds a lock. Otherwise it fails with KindFenced, and with it the transaction
// of which it is a part.
type Held struct {
	Name  []byte
	Token uint64
}

func (Held) Code() Code                 { return CodeHeld }
func (Held) NumSlots() int              { return 1 }
func (o Held) Check(Limits) *Error      { return cmp.Or(checkName(o.Name), checkToken(o.Token)) }
func (o Held) AppendTo(b []byte) []byte { return appendUint(appendBytes(b, o.Name), o.Token) }
func (r *reader) held() Op              { return Held{Name: r.bytes("name"), Token: r.uint("token")} }

func (o Held) KeyAt(h Hash, _ int) []byte { return h.lockKey(o.Name) }

func (o Held) Read(v View) Result {
	l := readLock(v, v.SlotHash().lockKey(o.Name))
	if i := l.find(o.Token); i < 0 || !l.places[i].holds || l.places[i].ended(graceOf(v)) {
		return Fail(fenced(o.Name))
	}
	return Result{Found: true}
}

// Holder tells who holds a lock: the first one, if there are several. Result: Found, Version is the token,
// Value the owner, and TTL how long the lease lasts. With Wait, the answer comes when the token is
// another one than Known.
type Holder struct {
	Name  []byte
	Known uint64 // the last token that the caller knows; 0 is that of nobody
	Wait  int64  // how long the answer may take, in ms
}

func (Holder) Code() Code            { return CodeHolder }
func (Holder) NumSlots() int         { return 1 }
func (o Holder) Patience() int64     { return o.Wait }
func (o Holder) Check(Limits) *Error { return cmp.Or(checkName(o.Name), checkWait(o.Wait)) }
func (o Holder) AppendTo(b []byte) []byte {
	return appendInt(appendUint(appendBytes(b, o.Name), o.Known), o.Wait)
}

func (o Holder) KeyAt(h Hash, _ int) []byte { return h.lockKey(o.Name) }

func (r *reader) holder() Op {
	return Holder{Name: r.bytes("name"), Known: r.uint("known"), Wait: r.int("wait")}
}

func (o Holder) Read(v View) Result {
	l, g := readLock(v, v.SlotHash().lockKey(o.Name)), graceOf(v)
	for _, p := range l.places {
		if p.holds && !p.ended(g) {
			return Result{Found: true, Version: p.token, Value: p.owner, TTL: untilDeadline(p.deadline, g.now)}
		}
	}
	return Result{}
}

// leastLook is how many ms somebody who watches a holder waits at least. A lease that has ended may still last a while after a new leader
// was elected, see [Lead].
const leastLook = 50

func (o Holder) Awaits(h Hash, res *Result) (c Change, most int64, waits bool) {
	if most = res.TTL; most > 0 {
		most = max(most, leastLook)
	}
	return Change{Key: h.lockKey(o.Name)}, most, res.Version == o.Known
}

// ShowLock tells who holds a lock and who waits for it. Result: Items, the first MaxKeys of them: Key is the
// owner, Version the token, Found reports whether it holds the lock, TTL is how long its lease lasts.
// Number is how many there are.
type ShowLock struct{ Name []byte }

func (ShowLock) Code() Code                 { return CodeShowLock }
func (ShowLock) NumSlots() int              { return 1 }
func (o ShowLock) Check(Limits) *Error      { return checkName(o.Name) }
func (o ShowLock) AppendTo(b []byte) []byte { return appendBytes(b, o.Name) }
func (r *reader) showLock() Op              { return ShowLock{Name: r.bytes("name")} }

func (o ShowLock) KeyAt(h Hash, _ int) []byte { return h.lockKey(o.Name) }

func (o ShowLock) Read(v View) Result {
	l, g := readLock(v, v.SlotHash().lockKey(o.Name)), graceOf(v)
	var res Result
	for _, p := range l.places {
		if p.ended(g) {
			continue
		}
		if res.Number++; len(res.Items) < MaxKeys {
			res.Items = append(res.Items, Item{Key: bytes.Clone(p.owner), Version: p.token, Found: p.holds, TTL: untilDeadline(p.deadline, g.now)})
		}
	}
	return res
}

// Item is what a scan of locks tells of one: its name and its holder.
func (Holders) Item(v View, k Keyed) Item {
	name := []byte(k.Key)[attachedHead:]
	res := Holder{Name: name}.Read(v)
	return Item{Key: name, Found: res.Found, Version: res.Version, Value: bytes.Clone(res.Value), TTL: res.TTL}
}

// Holders is the [LockReader] that shows the holder of each lock.
type Holders struct{}
