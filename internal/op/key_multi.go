package op

import "cmp"

// MGet reads several keys of one group at one instant. Result: Items, one per key, in the same
// order. It is refused if all values together exceed MaxPayload.
type MGet struct{ Keys [][]byte }

func (MGet) Code() Code                   { return CodeMGet }
func (o MGet) NumSlots() int              { return len(o.Keys) }
func (o MGet) KeyAt(_ Hash, i int) []byte { return o.Keys[i] }
func (o MGet) Check(l Limits) *Error      { return checkKeys(o.Keys, l) }
func (o MGet) AppendTo(b []byte) []byte   { return AppendKeys(b, o.Keys) }
func (r *Decoder) mget() Op               { return MGet{Keys: r.keys()} }

// Read looks at all heads before it decodes any value.
func (o MGet) Read(v View) Result {
	items := make([]Item, len(o.Keys))
	var unloaded []headOfItem
	size := 0
	for i, key := range o.Keys {
		head, found := v.Peek(key)
		if head.isCollection() { // it has no value
			head, found = Record{}, false
		}
		size += len(key) + head.Length()
		if size > MaxPayload && len(o.Keys) > 1 {
			return Fail(Invalid("keys", "their values exceed the %d bytes of one answer; ask for fewer keys", MaxPayload))
		}
		if head.Tree && head.Length() > MaxValueLimit {
			return Fail(errLongPart(head.Length()))
		}
		if head.Compressed || head.Tree {
			unloaded = append(unloaded, headOfItem{head, i})
		}
		items[i] = NewItem(key, head, found, v.Now())
	}
	if err := ReserveAnswer(v, size); err != nil {
		return Fail(err)
	}
	for _, u := range unloaded {
		rec, err := flattened(v, o.Keys[u.position], u.head)
		if err != nil {
			return Fail(err)
		}
		items[u.position].Value = rec.Value
	}
	return Result{Items: items}
}

// headOfItem is a record whose stored form is not its value.
type headOfItem struct {
	head     Record
	position int
}

// NewItem is the part of a result that tells what stands at key.
func NewItem(key []byte, rec Record, found bool, now int64) Item {
	return Item{Key: key, Found: found, Value: rec.text(), Version: rec.Version, TTL: UntilDeadline(rec.OwnDeadline(), now)}
}

// MSet stores values at several keys of one group, all or none. Result: Items with Key, Version and
// Found (a value was replaced), in the same order. If a key comes twice, the last value wins. With
// Unmet, Items has the first key for which the condition does not hold.
type MSet struct {
	Pairs   []Pair
	TTL     int64 // ms to live from the entry's time on; 0 is for ever
	Protect bool  // never evict these values
	Cond    Cond  // absent or present, of every key

	compressed []bool // by pair, or nil; see Compressor
}

func (o *MSet) isCompressed(pair int) bool { return o.compressed != nil && o.compressed[pair] }

// Pair is a key and the value to store there.
type Pair struct{ Key, Value []byte }

func (MSet) Code() Code                   { return CodeMSet }
func (o MSet) NumSlots() int              { return len(o.Pairs) }
func (o MSet) KeyAt(_ Hash, i int) []byte { return o.Pairs[i].Key }

func (o MSet) Check(l Limits) *Error {
	if len(o.Pairs) == 0 || len(o.Pairs) > MaxKeys {
		return Invalid("pairs", "there are %d; one operation takes 1 to %d", len(o.Pairs), MaxKeys)
	}
	if o.compressed != nil {
		return errCompressed()
	}
	size := 0
	for _, p := range o.Pairs {
		if err := cmp.Or(l.CheckKey(p.Key), checkValue(p.Value, l)); err != nil {
			return err
		}
		size += len(p.Key) + len(p.Value)
	}
	if size > MaxPayload && len(o.Pairs) > 1 {
		return Invalid("pairs", "have %d bytes; the limit of one operation is %d", size, MaxPayload)
	}
	return cmp.Or(o.Cond.checkForMany(), checkTTL(o.TTL))
}

func (o MSet) AppendTo(b []byte) []byte {
	b = AppendArray(b, 2*len(o.Pairs))
	for i, p := range o.Pairs {
		b = AppendValue(AppendBytes(b, p.Key), p.Value, o.isCompressed(i))
	}
	return o.Cond.AppendTo(AppendBool(AppendInt(b, o.TTL), o.Protect))
}

func (r *Decoder) mset() Op {
	o := MSet{Pairs: make([]Pair, r.pairs("pairs", MaxKeys))}
	for i := range o.Pairs {
		key := r.Bytes("key")
		value, isCompressed := r.Value(key)
		o.Pairs[i] = Pair{Key: key, Value: value}
		if isCompressed && o.compressed == nil {
			o.compressed = make([]bool, len(o.Pairs))
		}
		if isCompressed {
			o.compressed[i] = true
		}
	}
	o.TTL, o.Protect, o.Cond = r.Int("ttl"), r.Bool("protect"), r.cond()
	return o
}

func (o MSet) Apply(s State) Result {
	writes := make([]Op, len(o.Pairs))
	for i, p := range o.Pairs {
		if res, ok := o.Cond.judgeOneOf(s, p.Key); !ok {
			return res
		}
		writes[i] = Set{Key: p.Key, Value: p.Value, TTL: o.TTL, Protect: o.Protect, compressed: o.isCompressed(i)}
	}
	results, err := ApplyAll(s, writes, false)
	if err != nil {
		return Fail(err)
	}
	items := make([]Item, len(o.Pairs))
	for i, res := range results {
		items[i] = Item{Key: o.Pairs[i].Key, Version: res.Version, Found: res.Found}
	}
	return Result{Items: items}
}

// MDelete removes several keys of one group in one entry. Result: Number is how many existed; Items
// have Key, Version and Found, as for Delete.
type MDelete struct {
	Keys [][]byte
	Cond Cond // absent or present, of every key
}

func (MDelete) Code() Code                   { return CodeMDelete }
func (o MDelete) NumSlots() int              { return len(o.Keys) }
func (o MDelete) KeyAt(_ Hash, i int) []byte { return o.Keys[i] }
func (o MDelete) Check(l Limits) *Error      { return cmp.Or(checkKeys(o.Keys, l), o.Cond.checkForMany()) }
func (o MDelete) AppendTo(b []byte) []byte   { return o.Cond.AppendTo(AppendKeys(b, o.Keys)) }
func (r *Decoder) mdelete() Op               { return MDelete{Keys: r.keys(), Cond: r.cond()} }

func (o MDelete) Apply(s State) Result {
	for _, key := range o.Keys {
		if res, ok := o.Cond.judgeOneOf(s, key); !ok {
			return res
		}
	}
	res := Result{Items: make([]Item, len(o.Keys))}
	for i, key := range o.Keys {
		version, existed := s.Remove(key)
		res.Items[i] = Item{Key: key, Version: version, Found: existed}
		if existed {
			res.Number++
		}
	}
	return res
}
