package resp

import (
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// SET and its relatives, with their options.

// setOptions are the options of SET and GETEX. Their names are in lower case.
type setOptions struct {
	get    bool
	cond   string // nx, xx, ifeq, ifne, or "" for none
	value  []byte // of ifeq and ifne
	expiry string // ex, px, exat, pxat, keepttl, persist, or "" for none
	amount []byte // of the first four
}

// parse parses options. Only those in allowed are valid.
func (o *setOptions) parse(args [][]byte, allowed ...string) error {
	for len(args) > 0 {
		name := strings.ToLower(string(args[0]))
		if !slices.Contains(allowed, name) {
			return wire.ErrSyntax
		}
		args = args[1:]
		given, value := &o.expiry, (*[]byte)(nil)
		switch name {
		case "get":
			o.get = true
			continue
		case "nx", "xx":
			given = &o.cond
		case "ifeq", "ifne":
			given, value = &o.cond, &o.value
		case "ex", "px", "exat", "pxat":
			value = &o.amount
		}
		if *given != "" && (*given != name || value == &o.value) {
			return wire.ErrSyntax
		}
		*given = name
		if value == nil {
			continue
		}
		if len(args) == 0 {
			return wire.ErrSyntax
		}
		*value, args = args[0], args[1:]
	}
	return nil
}

// deadline returns the deadline that the options set, or 0 for none.
func (o *setOptions) deadline(q query) (int64, error) {
	if o.amount == nil {
		return 0, nil
	}
	return deadlineOf(q, o.expiry, o.amount, 1)
}

// deadlineOf returns a deadline in ms since the Unix epoch. It may be in the past. name is the
// command or option that sets it, for example pexpireat: with p at its beginning, the amount is in
// ms instead of s, and with at at its end, it is a time instead of a duration.
func deadlineOf(q query, name string, amount []byte, least int64) (int64, error) {
	n, ok := number.ParseInteger(amount)
	if !ok {
		return 0, wire.ErrNotInteger
	}
	unit := int64(1000)
	if name[0] == 'p' {
		unit = 1
	}
	if n < max(least, math.MinInt64/unit) || n > math.MaxInt64/unit {
		return 0, wire.ErrExpire(q.name)
	}
	ttl := n * unit
	if strings.HasSuffix(name, "at") {
		ttl = max(ttl, 0) - q.now
	}
	if ttl > op.MaxTTL {
		return 0, wire.LimitError(wire.ErrExpire(q.name))
	}
	return q.now + ttl, nil
}

func parseSet(q query) (o setOptions, deadline int64, err error) {
	if err = o.parse(q.args[2:], "nx", "xx", "ifeq", "ifne", "get", "keepttl", "ex", "px", "exat", "pxat"); err == nil {
		deadline, err = o.deadline(q)
	}
	return o, deadline, err
}

// planSet returns no operation if the command needs the old value. Then stepsSet executes it.
func planSet(q query) (op.Op, render, error) {
	if len(q.args) == 2 {
		return op.Set{Key: q.args[0], Value: q.args[1]}, renderSet, nil
	}
	o, deadline, err := parseSet(q)
	if err != nil || o.get || o.cond == "ifne" {
		return nil, nil, err
	}
	var cond op.Cond
	switch o.cond {
	case "nx":
		cond.Kind = op.CondAbsent
	case "xx":
		cond.Kind = op.CondPresent
	case "ifeq":
		cond = op.Cond{Kind: op.CondValue, Value: o.value}
	}
	if deadline != 0 && deadline <= q.now {
		return op.Delete{Key: q.args[0], Cond: cond}, renderSet, nil
	}
	keep := o.expiry == "keepttl"
	return op.Set{
		Key: q.args[0], Value: q.args[1], TTL: ttlOf(deadline, q.now), KeepTTL: keep, KeepProtection: keep, Lock: o.locks(), Cond: cond,
	}, renderSet, nil
}

// ttlOf returns the time to live in ms. It is 0 if there is no deadline. The deadline must be in
// the future.
func ttlOf(deadline, now int64) int64 {
	if deadline == 0 {
		return 0
	}
	return max(deadline-now, 1)
}

func renderSet(r *wire.Reply, res op.Result) {
	switch {
	case !wire.Check(r, res):
	case res.Unmet:
		r.Null()
	default:
		r.OK()
	}
}

func stepsSet(t *attempt, q query, r *wire.Reply) error {
	o, deadline, err := parseSet(q)
	if err != nil {
		return err
	}
	rec, found := t.Lookup(q.args[0])
	refused := o.refuses(rec, found)
	switch {
	case o.get && rec.Tree:
		return wire.ErrorOf(op.ErrWrongType)
	case o.get:
		r.Record(rec.Value, found)
	case refused:
		r.Null()
	default:
		r.OK()
	}
	if refused {
		return nil
	}
	if o.expiry != "keepttl" {
		rec = op.Record{Deadline: deadline}
	}
	rec.Value, rec.Sticky = q.args[1], rec.Sticky || o.locks()
	rec.Protected, rec.Tree = rec.Protected && !rec.Tree, false
	return t.put(q.args[0], rec)
}

// locks reports whether the key may be a lock: the command creates it only if it does not exist.
// See docs/decisions/0030-locks-of-redis-clients.md.
func (o *setOptions) locks() bool { return o.cond == "nx" }

// refuses reports whether the present record does not meet the condition of the command.
func (o *setOptions) refuses(rec op.Record, found bool) bool {
	switch o.cond {
	case "nx":
		return found
	case "xx":
		return !found
	case "ifeq":
		return !found || string(rec.Value) != string(o.value)
	case "ifne":
		return found && string(rec.Value) == string(o.value)
	}
	return false
}

func planSetNX(q query) (op.Op, render, error) {
	return op.Set{Key: q.args[0], Value: q.args[1], Lock: true, Cond: op.Cond{Kind: op.CondAbsent}}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Flag(!res.Unmet)
		}
	}, nil
}

func planSetEX(q query) (op.Op, render, error) {
	deadline, err := deadlineOf(q, q.name, q.args[1], 1)
	if err != nil {
		return nil, nil, err
	}
	return op.Set{Key: q.args[0], Value: q.args[2], TTL: ttlOf(deadline, q.now)}, renderSet, nil
}

func stepsGetEX(t *attempt, q query, r *wire.Reply) error {
	var o setOptions
	if err := o.parse(q.args[1:], "persist", "ex", "px", "exat", "pxat"); err != nil {
		return err
	}
	rec, found, err := t.text(q.args[0])
	if err != nil {
		return err
	}
	r.Record(rec.Value, found)
	if !found {
		return nil
	}
	deadline, err := o.deadline(q)
	switch {
	case err != nil:
		return err
	case deadline != 0:
		t.endAt(q.args[0], deadline)
	case o.expiry == "persist" && rec.Deadline != 0:
		t.Amend(q.args[0], 0, false)
	}
	return nil
}
