package document

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Transaction is a transaction as JSON.
type Transaction struct {
	If   []Compare   `json:"if" null:"refused"`
	Then []Operation `json:"then" null:"refused"`
	Else []Operation `json:"else"`
}

// Compare is a condition on a key: exactly one of absent, present, version and value. With a command, it is on the answer of that:
// value, or a number with bounds.
type Compare struct {
	KeyField
	ValueField
	Absent  bool     `json:"absent"`
	Present bool     `json:"present"`
	Version *uint64  `json:"version"`
	Command *Command `json:"command"`
	AtLeast *int64   `json:"at_least" null:"refused"`
	AtMost  *int64   `json:"at_most" null:"refused"`
	Show    bool     `json:"show"`
}

// Operation is one operation of a transaction. Exactly one field is set.
type Operation struct {
	Set     *Pair         `json:"set"`
	Add     *NamedAdd     `json:"add"`
	Expire  *Expire       `json:"expire"`
	Delete  *KeyField     `json:"delete"`
	Get     *KeyField     `json:"get"`
	Command *NamedCommand `json:"command"`
	Emit    *NamedEvent   `json:"emit"`
}

// NamedEvent is an event about a key, for an outbox.
type NamedEvent struct {
	KeyField
	ValueField
	Outbox string  `json:"outbox"`
	Keep   *string `json:"keep" null:"refused" form:"a time such as \"30s\" or \"24h\""`
}

// Record is a value, and how long it lives.
type Record struct {
	ValueField
	TTL     *string `json:"ttl" form:"a time such as \"30s\" or \"1h30m\""`
	KeepTTL bool    `json:"keep_ttl" null:"refused"`
	Protect bool    `json:"protect" null:"refused"`
}

// Pair is a key and its record.
type Pair struct {
	KeyField
	Record
}

// Add adds to a number.
type Add struct {
	Delta   *int64  `json:"delta" null:"refused"` // 1 if it is left out
	AtLeast *int64  `json:"at_least" null:"refused"`
	AtMost  *int64  `json:"at_most" null:"refused"`
	Clamp   bool    `json:"clamp" null:"refused"`
	TTL     *string `json:"ttl" form:"a time such as \"30s\" or \"1h30m\""`
}

// NamedAdd is an [Add] with its key.
type NamedAdd struct {
	KeyField
	Add
}

// Expire changes the time to live of a key.
type Expire struct {
	KeyField
	TTL *string `json:"ttl" form:"a time such as \"30s\", or \"never\""`
}

// Txn returns the transaction. Errors name the wrong part.
func (d Transaction) Txn() (txn txnop.Txn, err *op.Error) {
	for i, c := range d.If {
		compare, err := c.compare()
		if err != nil {
			return txn, within(fmt.Sprintf("if[%d]", i), err)
		}
		txn.Compares = append(txn.Compares, compare)
	}
	if txn.Then, err = operations("then", d.Then); err != nil {
		return txn, err
	}
	txn.Else, err = operations("else", d.Else)
	return txn, err
}

func operations(list string, docs []Operation) ([]op.Op, *op.Error) {
	var ops []op.Op
	for i, d := range docs {
		o, err := d.op()
		if err != nil {
			return nil, within(fmt.Sprintf("%s[%d]", list, i), err)
		}
		ops = append(ops, o)
	}
	return ops, nil
}

// within says in which part of a document an error is.
func within(part string, err *op.Error) *op.Error {
	err.Field = part + "." + err.Field
	return err
}

func (d Compare) compare() (op.Compare, *op.Error) {
	key, err := d.KeyBytes()
	if err != nil {
		return op.Compare{}, err
	}
	var conds []op.Cond
	if d.Absent {
		conds = append(conds, op.Cond{Kind: op.CondAbsent})
	}
	if d.Present {
		conds = append(conds, op.Cond{Kind: op.CondPresent})
	}
	if d.Version != nil {
		conds = append(conds, op.Cond{Kind: op.CondVersion, Version: *d.Version})
	}
	if d.Command != nil || d.AtLeast != nil || d.AtMost != nil {
		cond, err := d.question()
		if err != nil {
			return op.Compare{}, err
		}
		conds = append(conds, cond)
	} else if d.HasValue() {
		value, err := d.ValueBytes()
		if err != nil {
			return op.Compare{}, err
		}
		conds = append(conds, op.Cond{Kind: op.CondValue, Value: value})
	}
	if len(conds) != 1 {
		return op.Compare{}, op.Invalid("cond", "must be exactly one of absent, present, version and value; there are %d", len(conds))
	}
	conds[0].Show = d.Show
	return op.Compare{Key: key, Cond: conds[0]}, nil
}

// question returns the condition on the answer of a command.
func (d Compare) question() (cond op.Cond, err *op.Error) {
	bounded := d.AtLeast != nil || d.AtMost != nil
	switch {
	case d.Command == nil:
		return cond, op.Invalid("command", "is missing; at_least and at_most are for its answer")
	case bounded == d.HasValue():
		return cond, op.Invalid("command", "needs the answer that it must have: either value, or at_least or at_most")
	}
	cond = op.Cond{Kind: op.CondAnswer, Question: &op.Question{Name: []byte(strings.ToLower(d.Command.Name)), Min: d.AtLeast, Max: d.AtMost}}
	if cond.Question.Args, err = d.Command.arguments(); err != nil || bounded {
		return cond, err
	}
	cond.Value, err = d.ValueBytes()
	return cond, err
}

// op returns the operation that the one field holds.
func (d Operation) op() (op.Op, *op.Error) {
	given := 0
	for _, set := range []bool{d.Set != nil, d.Add != nil, d.Expire != nil, d.Delete != nil, d.Get != nil, d.Command != nil, d.Emit != nil} {
		if set {
			given++
		}
	}
	switch {
	case given != 1:
		return nil, op.Invalid("operation", "must be exactly one of set, add, expire, delete, get, command and emit; there are %d", given)
	case d.Set != nil:
		return d.Set.Op()
	case d.Add != nil:
		return withKey(d.Add.KeyField, d.Add.Op)
	case d.Expire != nil:
		return withKey(d.Expire.KeyField, d.Expire.op)
	case d.Delete != nil:
		key, err := d.Delete.KeyBytes()
		return op.Delete{Key: key}, err
	case d.Command != nil:
		return withKey(d.Command.KeyField, d.Command.Op)
	case d.Emit != nil:
		return withKey(d.Emit.KeyField, d.Emit.op)
	}
	key, err := d.Get.KeyBytes()
	return op.Get{Key: key}, err
}

// withKey returns the operation that build makes for the key in f.
func withKey[O op.Op](f KeyField, build func(key []byte) (O, *op.Error)) (o O, err *op.Error) {
	key, err := f.KeyBytes()
	if err != nil {
		return o, err
	}
	return build(key)
}

// Op returns the operation that stores the record.
func (d Pair) Op() (op.Set, *op.Error) { return withKey(d.KeyField, d.Record.Op) }

// Op returns the operation that stores the record at key.
func (d Record) Op(key []byte) (o op.Set, err *op.Error) {
	o = op.Set{Key: key, KeepTTL: d.KeepTTL, Protect: d.Protect, KeepProtection: d.KeepTTL && !d.Protect}
	if o.Value, err = d.ValueBytes(); err != nil {
		return o, err
	}
	if d.KeepTTL && d.TTL != nil {
		return o, op.Invalid("keep_ttl", "is given beside a ttl")
	}
	o.TTL, err = TTL(d.TTL)
	return o, err
}

// Op returns the operation for key.
func (d Add) Op(key []byte) (o op.Add, err *op.Error) {
	switch {
	case d.AtLeast != nil && d.AtMost != nil && *d.AtLeast > *d.AtMost:
		return o, op.Invalid("at_least", "is %d, over at_most, %d", *d.AtLeast, *d.AtMost)
	case d.Clamp && d.AtLeast == nil && d.AtMost == nil:
		return o, op.Invalid("clamp", "needs at_least or at_most")
	}
	o = op.Add{Key: key, Delta: 1, Min: d.AtLeast, Max: d.AtMost, Clamp: d.Clamp}
	if d.Delta != nil {
		o.Delta = *d.Delta
	}
	o.TTL, err = TTL(d.TTL)
	return o, err
}

func (d NamedEvent) op(key []byte) (o outboxop.Emit, err *op.Error) {
	o = outboxop.Emit{Key: key, Outbox: []byte(d.Outbox), Keep: outboxop.DefaultKeep}
	if o.Body, err = d.ValueBytes(); err != nil || d.Keep == nil {
		return o, err
	}
	keep, err := TTL(d.Keep)
	if err != nil {
		err.Field = "keep"
	}
	o.Keep = outboxop.ExpireAfter(keep)
	return o, err
}

// KeyOf returns the key that an operation of a document names.
func KeyOf(o op.Op) []byte {
	if e, ok := o.(outboxop.Emit); ok {
		return e.Key
	}
	return op.XXHash.Keys(o)[0]
}

func (d Expire) op(key []byte) (op.Op, *op.Error) {
	switch {
	case d.TTL == nil:
		return nil, op.Invalid("ttl", "is missing; it must be a time such as 30s, or never")
	case *d.TTL == "never":
		return op.Expire{Key: key}, nil
	}
	ttl, err := TTL(d.TTL)
	return op.Expire{Key: key, TTL: ttl}, err
}

// Shows returns a function that reports whether the next compare of a key asks for the value. Call it for each
// item of the result, in order. A key can have several compares, and the result can lack the keys of other groups.
func Shows(txn txnop.Txn) func(key string) bool {
	left := slices.Clone(txn.Compares)
	return func(key string) bool {
		for i, compare := range left {
			if string(compare.Key) == key {
				left = slices.Delete(left, i, i+1)
				return compare.Cond.Show
			}
		}
		return false
	}
}
