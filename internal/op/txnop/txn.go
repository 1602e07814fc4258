package txnop

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/sys/keylist"
)

// Txn is a transaction on keys of one group, applied in one entry: if all of Compares
// hold, the operations of Then, else those of Else; all of them or none. Since the
// reads on which the caller decided can be put among the compares, by version,
// transactions are serializable. Result: Unmet reports that a compare did not hold;
// Results are those of the operations run, in order; with Unmet and an empty Else,
// Items tells of the keys compared, with their values where the compare says Show.
//
// With an ID, its keys may belong to several groups, and any node takes it: see
// [op.Attempt]. Then there is no Else, and Unmet's Items are those of the group that the
// compare belongs to.
type Txn struct {
	Compares []op.Compare
	Then     []op.Op
	Else     []op.Op
	ID       []byte // TxnIDSize random bytes, or none; each is used once
}

func (Txn) Code() op.Code { return op.CodeTxn }

// NumSlots counts the keys of compares and operations.
func (o Txn) NumSlots() int { return len(o.Compares) + len(o.Then) + len(o.Else) }

// KeyAt returns the keys of the compares, then those of the operations.

func (o Txn) KeyAt(h op.Hash, i int) []byte {
	if i < len(o.Compares) {
		return o.Compares[i].Key
	}
	return o.part(i).KeyAt(h, 0)
}

// part returns the operation that has the i-th key.
func (o Txn) part(i int) op.Keyful {
	if i -= len(o.Compares); i < len(o.Then) {
		return o.Then[i].(op.Keyful)
	}
	return o.Else[i-len(o.Then)].(op.Keyful)
}

// Spans reports whether the transaction may span groups.
func (o Txn) Spans() bool { return len(o.ID) > 0 }

// lacks: what has an id is recognised by that, and is not numbered.
func (o Txn) Lacks() op.Traits {
	if o.Spans() {
		return op.Numbered
	}
	return 0
}

// Home returns the slot whose group decides a transaction with an ID: the least.
func Home(h op.Hash, o Txn) uint16 {
	home := uint16(op.Slots - 1)
	for i := range o.NumSlots() {
		home = min(home, h.SlotOf(o.KeyAt(h, i)))
	}
	return home
}

// Check refuses transactions over the limits, without any key, with operations that
// cannot be part of one, with a key compared twice, or written twice in one branch.
// An error of a part names that and its field, as then[2].ttl.
func (o Txn) Check(l op.Limits) *op.Error {
	if o.Spans() { // its coordinator stages large parts
		return o.check(l, op.MaxStagedBytes)
	}
	return o.check(l, op.MaxPayload)
}

// Size returns about how many bytes the transaction has in a message.
func (o Txn) Size() int {
	size := op.PartCost * o.NumSlots()
	for i := range o.Compares {
		size += len(o.Compares[i].Key) + o.Compares[i].Cond.Size()
	}
	for _, branch := range [][]op.Op{o.Then, o.Else} {
		for _, part := range branch {
			if op.Has(part, op.InTxn) {
				size += payload(part)
			}
		}
	}
	return size
}

// ExtraTime returns how much longer than a small transaction this one may take, in ms.
func (o Txn) ExtraTime() int64 {
	const small, bytesPerMilli, most = 1 << 20, 2 << 10, op.MaxTxnSkew - op.TxnPatience - 1000 // a second is left for the difference of clocks
	if o.prefixLock() != nil {                                                                 // its size does not show the listed keys
		return most
	}
	return min(int64(max(o.Size()-small, 0))/bytesPerMilli, most)
}

// numRecords returns how many records the transaction names, with the pages that it rewrites.
func (o Txn) numRecords() int {
	n := o.NumSlots()
	for _, part := range o.Then {
		if r, ok := part.(op.Rewrite); ok {
			n += len(r.Pages)
		}
	}
	return n
}

func (o Txn) check(l op.Limits, mostBytes int) *op.Error {
	if o.NumSlots() == 0 {
		return op.Invalid("txn", "has neither compares nor operations")
	}
	if o.Spans() {
		if err := op.CheckTxnID(o.ID); err != nil {
			return err
		}
		if len(o.Else) > 0 {
			return op.Invalid("else", "does not belong to a transaction that may span groups; send it without an id, or with then alone")
		}
	}
	compared, badCompare := checkCompares(o.Compares, l)
	first, badThen := checkBranch("then", o.Then, l)
	second, badElse := checkBranch("else", o.Else, l)
	if err := cmp.Or(badCompare, badThen, badElse); err != nil {
		return err
	}
	if size := compared + first + second + op.PartCost*max(0, o.NumSlots()-op.MaxTxnCommands); size > mostBytes {
		return op.Invalid("txn", "has %d bytes of keys and values; the limit is %d", size, mostBytes)
	}
	if n := o.numRecords(); n > op.MaxEffects {
		return op.Invalid("txn", "has %d keys and pages of collections; the limit is %d", n, op.MaxEffects)
	}
	return nil
}

// checkCompares returns the bytes of the keys and values compared.
func checkCompares(compares []op.Compare, l op.Limits) (size int, err *op.Error) {
	if err := checkLength("compares", len(compares), func(i int) []byte { return compares[i].Key }); err != nil {
		return 0, err
	}
	compared := make(map[string]bool, len(compares))
	for i, c := range compares {
		if err := c.Check(l); err != nil {
			return 0, err.In("compares", i)
		}
		if c.Cond.Kind != op.CondAnswer { // there can be a question for each element
			if compared[string(c.Key)] {
				return 0, op.Invalid("compares", "key %q stands there twice", c.Key)
			}
			compared[string(c.Key)] = true
		}
		size += len(c.Key) + c.Cond.Size()
	}
	return size, nil
}

// checkBranch returns the bytes of the branch's operations.
func checkBranch(name string, ops []op.Op, l op.Limits) (size int, err *op.Error) {
	keyAt := func(i int) []byte { return ops[i].(op.Keyful).KeyAt(l.Hash, 0) }
	if size, err = checkOps(name, ops, op.MaxTxnList, l); err == nil {
		err = checkLength(name, len(ops), keyAt)
	}
	if err != nil || !keylist.MayRepeat(len(ops), keyAt) {
		return size, err
	}
	written, repeated := make(map[string]bool, len(ops)), map[string]bool{}
	for _, o := range ops {
		if _, writes := o.(op.Write); !writes || err != nil {
			continue
		}
		key := o.(op.Keyful).KeyAt(l.Hash, 0)
		switch o.(type) {
		case op.Element, outboxop.Emit:
			repeated[string(key)] = true
		}
		if written[string(key)] && !repeated[string(key)] {
			err = op.Invalid(name, "writes key %q twice", key)
		}
		written[string(key)] = true
	}
	return size, err
}

// checkLength refuses a list of a transaction with too many keys.
func checkLength(name string, n int, keyAt func(i int) []byte) *op.Error {
	counted := n
	for i := 0; i < n && counted > op.MaxTxnKeys; i++ {
		if kind := op.KindOf(keyAt(i)); kind == op.TicketKind || kind == op.WatchKind || kind == op.NamesKind || kind == op.PieceKind {
			counted--
		}
	}
	if counted > op.MaxTxnKeys || n > op.MaxTxnList {
		return op.Invalid(name, "there are %d; the limit is %d", n, op.MaxTxnKeys)
	}
	return nil
}

// checkOps checks operations that are parts of another one, at most so many. It returns the bytes of
// their keys and values.
func checkOps(name string, ops []op.Op, most int, l op.Limits) (size int, err *op.Error) {
	if len(ops) > most {
		return 0, op.Invalid(name, "there are %d operations; the limit is %d", len(ops), most)
	}
	for i, o := range ops {
		if !op.Has(o, op.InTxn) {
			return 0, op.Invalid(name, "%s cannot be part of a transaction", o.Code())
		}
		if err := op.Check(o, l); err != nil {
			return 0, err.In(name, i)
		}
		size += payload(o)
	}
	return size, nil
}

// payload returns the bytes of the key and the values of an operation that can be part of a
// transaction.
func payload(o op.Op) int {
	size := len(o.(op.Keyful).KeyAt(op.XXHash, 0)) // the same for all hashes
	if o, ok := o.(interface{ ValueBytes() int }); ok {
		size += o.ValueBytes()
	}
	return size
}

func (o Txn) AppendTo(b []byte) []byte {
	if len(o.Then) > 64 { // append would copy a large one several times
		b = slices.Grow(b, o.Size())
	}
	b = appendOps(appendOps(appendCompares(b, o.Compares), o.Then), o.Else)
	return op.AppendBytes(b, o.ID)
}

func appendCompares(b []byte, compares []op.Compare) []byte {
	b = op.AppendArray(b, 2*len(compares))
	for _, c := range compares {
		b = c.Cond.AppendTo(op.AppendBytes(b, c.Key))
	}
	return b
}

func appendOps(b []byte, ops []op.Op) []byte {
	const fields = 16 // about the bytes of an operation beside key and value
	const argumentHead = 3
	size := 0
	for _, o := range ops {
		switch o := o.(type) {
		case op.Set:
			size += len(o.Key) + len(o.Value) + fields
		case op.Element:
			size += len(o.Key) + len(o.Name) + op.BytesOf(o.Args) + argumentHead*len(o.Args) + 2*fields
		}
	}
	return op.AppendList(slices.Grow(b, size), ops, op.Append) // growing in steps would copy a long list five times
}

func decodeTxn(r *op.Decoder) op.Op {
	o := Txn{Compares: r.Compares(), Then: decodeOps(r, "then"), Else: decodeOps(r, "else"), ID: r.Bytes("id")}
	if len(o.ID) == 0 {
		o.ID = nil
	}
	return o
}

// decodeOps reads operations that can be part of a transaction; so transactions do not nest.
func decodeOps(r *op.Decoder, field string) []op.Op { return r.OpsUpTo(field, op.MaxTxnList) }

// Apply judges the compares and runs the branch that they choose.
func (o Txn) Apply(s op.State) op.Result {
	branch, unmet := o.choose(s)
	results, err := op.ApplyAll(s, branch, quiet(o.Compares))
	if err != nil {
		return op.Fail(err)
	}
	if unmet && len(o.Else) == 0 { // nothing was run
		return o.unmet(s)
	}
	return op.Result{Unmet: unmet, Results: results}
}

// choose judges the compares, and returns the branch that is to run.
func (o Txn) choose(v op.View) (branch []op.Op, unmet bool) {
	for _, c := range o.Compares {
		if rec, found := v.Peek(c.Key); !c.Cond.Holds(v, c.Key, rec, found) {
			return o.Else, true
		}
	}
	return o.Then, false
}

// unmet tells what stands at the keys compared.
func (o Txn) unmet(v op.View) op.Result {
	if quiet(o.Compares) {
		return op.Result{Unmet: true}
	}
	res := op.Result{Unmet: true, Items: make([]op.Item, len(o.Compares))}
	paged := 0   // bytes that are copied from pages
	decoded := 0 // bytes of compressed strings
	for i, c := range o.Compares {
		rec, found := v.Peek(c.Key)
		if c.Cond.Show && rec.IsPagedString() {
			paged += rec.Length()
		}
		if c.Cond.Show && rec.Compressed {
			decoded += rec.Length()
		}
		if paged > op.MaxValueLimit || decoded > op.MaxPayload {
			return op.Fail(op.ErrAnswerTooLarge())
		}
		res.Items[i] = op.NewItem(c.Key, c.Cond.Shown(v, c.Key, rec), found, v.Now())
		if !c.Cond.Show {
			res.Items[i].Value = nil
		}
	}
	if res.Payload() > op.MaxPayload {
		return op.Fail(op.ErrAnswerTooLarge())
	}
	return res
}

// WriteSize returns about how many bytes of data a write carries. It is 0 for operations that are always small.
func WriteSize(o op.Op) (size int) {
	switch o := o.(type) {
	case interface{ ValueBytes() int }:
		return o.ValueBytes()
	case Txn:
		return o.Size()
	case Fenced:
		return WriteSize(o.Op)
	case op.MSet:
		for _, p := range o.Pairs {
			size += len(p.Key) + len(p.Value)
		}
	case Series:
		for _, step := range o.Ops {
			size += WriteSize(step)
		}
	}
	return size
}
