package lockop

import (
	"bytes"
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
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

func (Place) Code() op.Code     { return op.CodePlace }
func (Place) NumSlots() int     { return 1 }
func (o Place) Patience() int64 { return o.Wait }
func (o Place) Check(op.Limits) *op.Error {
	return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token), op.CheckWait(o.Wait))
}
func (o Place) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendUint(op.AppendBytes(b, o.Name), o.Token), o.Wait)
}

func (o Place) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func decodePlace(r *op.Decoder) op.Op {
	return Place{Name: r.Bytes("name"), Token: r.Uint("token"), Wait: r.Int("wait")}
}

func (o Place) Read(v op.View) op.Result {
	l, g := readLock(v, v.SlotHash().LockKey(o.Name)), graceOf(v)
	i := l.find(o.Token)
	if i < 0 || l.places[i].ended(g) {
		return op.Result{}
	}
	res := op.Result{Found: true, Version: o.Token, Number: l.before(i), TTL: op.UntilDeadline(l.places[i].deadline, g.now)}
	if res.Number > 0 {
		res.TTL = op.UntilDeadline(l.places[0].deadline, g.now)
	}
	return res
}

// passing is by how many ms each further one who waits looks later whether a lease has ended. So not all look
// at once.
const passing = 5

// Awaits: a lease that ends needs somebody who looks.
func (o Place) Awaits(h op.Hash, res *op.Result) (c op.Change, most int64, waits bool) {
	if !res.Found || res.Number == 0 {
		return op.Change{}, 0, false
	}
	if res.TTL > 0 {
		most = res.TTL + passing*(res.Number-1)
	}
	return op.Change{Key: h.LockKey(o.Name), Token: o.Token}, most, true
}

// Held makes sure that a token holds a lock. Otherwise it fails with KindFenced, and with it the transaction
// of which it is a part.
type Held struct {
	Name  []byte
	Token uint64
}

func (Held) Code() op.Code               { return op.CodeHeld }
func (Held) NumSlots() int               { return 1 }
func (o Held) Check(op.Limits) *op.Error { return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token)) }
func (o Held) AppendTo(b []byte) []byte  { return op.AppendUint(op.AppendBytes(b, o.Name), o.Token) }
func decodeHeld(r *op.Decoder) op.Op     { return Held{Name: r.Bytes("name"), Token: r.Uint("token")} }

func (o Held) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func (o Held) Read(v op.View) op.Result {
	l := readLock(v, v.SlotHash().LockKey(o.Name))
	if i := l.find(o.Token); i < 0 || !l.places[i].holds || l.places[i].ended(graceOf(v)) {
		return op.Fail(FencedOut(o.Name))
	}
	return op.Result{Found: true}
}

// Holder tells who holds a lock: the first one, if there are several. Result: Found, Version is the token,
// Value the owner, and TTL how long the lease lasts. With Wait, the answer comes when the token is
// another one than Known.
type Holder struct {
	Name  []byte
	Known uint64 // the last token that the caller knows; 0 is that of nobody
	Wait  int64  // how long the answer may take, in ms
}

func (Holder) Code() op.Code               { return op.CodeHolder }
func (Holder) NumSlots() int               { return 1 }
func (o Holder) Patience() int64           { return o.Wait }
func (o Holder) Check(op.Limits) *op.Error { return cmp.Or(op.CheckName(o.Name), op.CheckWait(o.Wait)) }
func (o Holder) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendUint(op.AppendBytes(b, o.Name), o.Known), o.Wait)
}

func (o Holder) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func decodeHolder(r *op.Decoder) op.Op {
	return Holder{Name: r.Bytes("name"), Known: r.Uint("known"), Wait: r.Int("wait")}
}

func (o Holder) Read(v op.View) op.Result {
	l, g := readLock(v, v.SlotHash().LockKey(o.Name)), graceOf(v)
	for _, p := range l.places {
		if p.holds && !p.ended(g) {
			return op.Result{Found: true, Version: p.token, Value: p.owner, TTL: op.UntilDeadline(p.deadline, g.now)}
		}
	}
	return op.Result{}
}

// leastLook is how many ms somebody who watches a holder waits at least. A lease that has ended may still last a while after a new leader
// was elected, see [Lead].
const leastLook = 50

func (o Holder) Awaits(h op.Hash, res *op.Result) (c op.Change, most int64, waits bool) {
	if most = res.TTL; most > 0 {
		most = max(most, leastLook)
	}
	return op.Change{Key: h.LockKey(o.Name)}, most, res.Version == o.Known
}

// ShowLock tells who holds a lock and who waits for it. Result: Items, the first MaxKeys of them: Key is the
// owner, Version the token, Found reports whether it holds the lock, TTL is how long its lease lasts.
// Number is how many there are.
type ShowLock struct{ Name []byte }

func (ShowLock) Code() op.Code               { return op.CodeShowLock }
func (ShowLock) NumSlots() int               { return 1 }
func (o ShowLock) Check(op.Limits) *op.Error { return op.CheckName(o.Name) }
func (o ShowLock) AppendTo(b []byte) []byte  { return op.AppendBytes(b, o.Name) }
func decodeShowLock(r *op.Decoder) op.Op     { return ShowLock{Name: r.Bytes("name")} }

func (o ShowLock) KeyAt(h op.Hash, _ int) []byte { return h.LockKey(o.Name) }

func (o ShowLock) Read(v op.View) op.Result {
	l, g := readLock(v, v.SlotHash().LockKey(o.Name)), graceOf(v)
	var res op.Result
	for _, p := range l.places {
		if p.ended(g) {
			continue
		}
		if res.Number++; len(res.Items) < op.MaxKeys {
			res.Items = append(res.Items, op.Item{Key: bytes.Clone(p.owner), Version: p.token, Found: p.holds, TTL: op.UntilDeadline(p.deadline, g.now)})
		}
	}
	return res
}

// Item is what a scan of locks tells of one: its name and its holder.
func (Holders) Item(v op.View, k op.Keyed) op.Item {
	name := []byte(k.Key)[op.AttachedHead:]
	res := Holder{Name: name}.Read(v)
	return op.Item{Key: name, Found: res.Found, Version: res.Version, Value: bytes.Clone(res.Value), TTL: res.TTL}
}

// Holders is the [op.LockReader] that shows the holder of each lock.
type Holders struct{}
