package op

import (
	"cmp"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// Rewrite stores a collection as a node has computed it: its root, and the pages that have changed. Replicas copy the bytes, and need not
// know the commands. Result: Version. See docs/decisions/0089-executor.md.
type Rewrite struct {
	Key []byte
	// Base is the version of the collection that the patches change. With 0, a new collection replaces whatever is at Key.
	Base  uint64
	Root  Patch
	Pages []Patch // in the order of their numbers
	// At most one of these is set.
	Deadline int64 // in group time
	TTL      int64 // ms from the entry's time on
}

// Patch is a new page: Head bytes from the beginning of the old one, Middle, and Tail bytes from its end. An empty page is removed.
type Patch struct {
	Number     uint64 // of the page; 0 for the root
	Head, Tail uint64
	Middle     []byte
}

// NewPatch returns the patch that turns old into next. It refers to the memory of next.
func NewPatch(number uint64, old, next []byte) Patch {
	const step = 8
	n, head, tail := min(len(old), len(next)), 0, 0
	for head+step <= n && [step]byte(old[head:]) == [step]byte(next[head:]) {
		head += step
	}
	for head+tail+step <= n && [step]byte(old[len(old)-tail-step:]) == [step]byte(next[len(next)-tail-step:]) {
		tail += step
	}
	return Patch{Number: number, Head: uint64(head), Tail: uint64(tail), Middle: next[head : len(next)-tail]}
}

func (p *Patch) fits(old []byte) bool {
	return p.Head <= uint64(len(old)) && p.Tail <= uint64(len(old))-p.Head && p.size() <= maxLongRecord
}

func (p *Patch) size() int { return int(p.Head+p.Tail) + len(p.Middle) }

// of returns the new page. It does not refer to old.
func (p *Patch) of(old []byte) []byte {
	if p.Head+p.Tail == 0 {
		return p.Middle
	}
	return longcopy.Join([][]byte{old[:p.Head], p.Middle, old[uint64(len(old))-p.Tail:]})
}

func (Rewrite) Code() Code               { return CodeRewrite }
func (Rewrite) NumSlots() int            { return 1 }
func (o Rewrite) KeyAt(Hash, int) []byte { return o.Key }

func (o Rewrite) ValueBytes() int {
	n := len(o.Root.Middle)
	for i := range o.Pages {
		n += len(o.Pages[i].Middle) + PartCost
	}
	return n
}

func (o Rewrite) Check(l Limits) *Error {
	return cmp.Or(l.CheckKey(o.Key), CheckClientKey(o.Key), checkTTL(o.TTL), CheckAtLeast("deadline", o.Deadline, 0))
}

func (o Rewrite) AppendTo(b []byte) []byte {
	b = appendPatch(AppendUint(AppendBytes(b, o.Key), o.Base), o.Root)
	return AppendInt(AppendInt(AppendList(b, o.Pages, appendPatch), o.Deadline), o.TTL)
}

func appendPatch(b []byte, p Patch) []byte {
	return AppendBytes(AppendUint(AppendUint(AppendUint(AppendArray(b, 4), p.Number), p.Head), p.Tail), p.Middle)
}

func (r *Decoder) rewrite() Op {
	o := Rewrite{Key: r.Bytes("key"), Base: r.Uint("base"), Root: r.patch()}
	for n := r.List("pages", MaxEffects); n > 0 && r.err == nil; n-- {
		o.Pages = append(o.Pages, r.patch())
	}
	o.Deadline, o.TTL = r.Int("deadline"), r.Int("ttl")
	return o
}

func (r *Decoder) patch() Patch {
	r.Tuple("patch", 4)
	return Patch{Number: r.Uint("number"), Head: r.Uint("head"), Tail: r.Uint("tail"), Middle: r.Bytes("middle")}
}

// inspect checks that all patches fit, and changes nothing. It returns where the pages belong, and by how many bytes the records grow.
func (o *Rewrite) inspect(s State) (at pages, grow int64, ok bool) {
	at.slot = s.SlotHash().SlotOf(o.Key)
	old, found := s.Peek(o.Key)
	if found && old.Protected {
		grow -= s.Cost(len(o.Key), len(old.Value))
	}
	switch {
	case o.Base == 0:
		at.id, old.Value = s.LastVersion(at.slot)+1, nil
	case old.Version == o.Base && old.Tree && len(old.Value) >= TreeHead:
		at.id = binary.BigEndian.Uint64(old.Value[1:])
	default:
		return at, 0, false
	}
	if !o.Root.fits(old.Value) || o.Root.size() < TreeHead || o.Check(Limits{}) != nil {
		return at, 0, false
	}
	grow += s.Cost(len(o.Key), o.Root.size())
	for i := range o.Pages {
		p := &o.Pages[i]
		key := at.key(p.Number)
		page, found := s.Peek(key)
		if !p.fits(page.Value) || o.Base == 0 && p.Head+p.Tail > 0 || i > 0 && p.Number <= o.Pages[i-1].Number {
			return at, 0, false
		}
		if found {
			grow -= s.Cost(len(key), len(page.Value))
		}
		if p.size() > 0 {
			grow += s.Cost(len(key), p.size())
		}
	}
	return at, grow, true
}

func (o Rewrite) Grows(s State) (int64, bool) {
	_, grow, ok := o.inspect(s)
	return max(grow, 0), ok
}

// Shrinks reports whether the patches make a collection smaller.
func (o Rewrite) Shrinks(v View) bool {
	old, found := v.Lookup(o.Key)
	if !found || !old.Tree || old.Version != o.Base || len(old.Value) < TreeHead {
		return false
	}
	at := pages{slot: v.SlotHash().SlotOf(o.Key), id: binary.BigEndian.Uint64(old.Value[1:])}
	growth := o.Root.size() - len(old.Value)
	for i := range o.Pages {
		page, _ := v.Lookup(at.key(o.Pages[i].Number))
		growth += o.Pages[i].size() - len(page.Value)
	}
	return growth < 0
}

// Apply gives a new collection the next version of its slot as its id. The pages of the one that it replaces are removed gradually.
func (o Rewrite) Apply(s State) (res Result) {
	at, grow, ok := o.inspect(s)
	if !ok {
		return Fail(Invalid("base", "the patches do not fit the collection"))
	}
	res.Err = s.Surely(grow, func() {
		for i := range o.Pages {
			p := &o.Pages[i]
			var page []byte
			if p.size() > 0 {
				old, _ := s.Peek(at.key(p.Number))
				page = p.of(old.Value)
			}
			at.store(s, p.Number, page)
		}
		old, _ := s.Peek(o.Key)
		root := o.Root.of(old.Value)
		if binary.BigEndian.Uint64(root[1:]) != at.id {
			root = longcopy.Clone(root) // it may be the memory of the entry
			binary.BigEndian.PutUint64(root[1:], at.id)
		}
		res.Version, _, _ = s.Store(o.Key, Record{Value: root, Deadline: cmp.Or(o.Deadline, afterTTL(o.TTL, s.Now())), Protected: true, Tree: true})
		if o.Base == 0 {
			s.Raise(at.slot, at.id) // in a rehearsal, Store takes no version
		}
	})
	return res
}
