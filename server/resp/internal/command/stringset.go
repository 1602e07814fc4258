package command

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// SET and its relatives, with their options.

// setOptions are the options of SET and GETEX. Their names are in lower case.
type setOptions struct {
	get    bool
	cond   string // nx, xx, ifeq, ifne, ifdeq, ifdne, or "" for none
	value  []byte // of the last four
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
		case "ifeq", "ifne", "ifdeq", "ifdne":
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
func (o *setOptions) deadline(q Request) (int64, error) {
	if o.amount == nil {
		return 0, nil
	}
	return deadlineOf(q, o.expiry, o.amount, 1)
}

// deadlineOf returns a deadline in cluster time. It may be in the past. name is the
// command or option that sets it, for example pexpireat: with p at its beginning, the amount is in
// ms instead of s, and with at at its end, it is a time instead of a duration.
func deadlineOf(q Request, name string, amount []byte, least int64) (int64, error) {
	n, ok := number.ParseInteger(amount)
	if !ok {
		return 0, wire.ErrNotInteger
	}
	unit := int64(1000)
	if name[0] == 'p' {
		unit = 1
	}
	if n < max(least, math.MinInt64/unit) || n > math.MaxInt64/unit {
		return 0, wire.ErrExpire(q.Name)
	}
	ttl := n * unit
	if strings.HasSuffix(name, "at") {
		ttl = timeshift.Add(max(ttl, 0), -q.WallOffset) - q.Now
	}
	if ttl > math.MaxInt64-q.Now {
		return 0, wire.ErrExpire(q.Name)
	}
	return q.Now + min(ttl, op.MaxTTL), nil // a longer time means forever, and 292 years will do
}

func parseSet(q Request) (o setOptions, deadline int64, err error) {
	if err = o.parse(q.Args[2:], "nx", "xx", "ifeq", "ifne", "ifdeq", "ifdne", "get", "keepttl", "ex", "px", "exat", "pxat"); err == nil {
		deadline, err = o.deadline(q)
	}
	return o, deadline, err
}

// opSet returns no operation if the command needs the old value. Then runSet executes it.
func opSet(q Request) (op.Op, Render, error) {
	if len(q.Args) == 2 {
		return op.Set{Key: q.Args[0], Value: q.Args[1]}, renderSet, nil
	}
	o, deadline, err := parseSet(q)
	if err != nil || o.get || o.compares() && o.cond != "ifeq" {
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
	if deadline != 0 && deadline <= q.Now {
		return op.Delete{Key: q.Args[0], Cond: cond}, renderSet, nil
	}
	keep := o.expiry == "keepttl"
	return op.Set{
		Key: q.Args[0], Value: q.Args[1], TTL: ttlOf(deadline, q.Now), KeepTTL: keep, KeepProtection: keep, Lock: o.locks(), Cond: cond,
		Deadline: ifAbsolute(o.expiry, deadline),
	}, renderSet, nil
}

// ifAbsolute returns the deadline if a command or option such as pexpireat has set it, or else 0.
func ifAbsolute(name string, deadline int64) int64 {
	if strings.HasSuffix(name, "at") {
		return deadline
	}
	return 0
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

func runSet(t *Tx, q Request, r *wire.Reply) error {
	o, deadline, err := parseSet(q)
	if err != nil {
		return err
	}
	rec, found := o.lookup(t, q.Args[0])
	refused, err := o.refuses(t, q.Args[0])
	switch {
	case err != nil:
		return err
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
	return o.store(t, q.Args[0], q.Args[1], deadline)
}

// store writes a value whose condition is met.
func (o *setOptions) store(t *Tx, key, value []byte, deadline int64) (err error) {
	rec := op.Record{Deadline: deadline}
	if o.expiry == "keepttl" {
		rec, _ = t.Outline(key)
		rec.Deadline = rec.OwnDeadline()
	}
	rec.Value, rec.Sticky = value, rec.Sticky || o.locks()
	rec.Protected, rec.Tree = rec.Protected && !rec.Tree, false
	if err = t.put(key, rec, "set"); err == nil && deadline > t.Now() {
		t.FixDeadline(key, ifAbsolute(o.expiry, deadline))
		t.Events().Notify(key, genericEvents, "expire")
	}
	return err
}

// locks reports whether the key may be a lock: the command creates it only if it does not exist.
// See docs/decisions/0095-eviction-rules.md.
func (o *setOptions) locks() bool { return o.cond == "nx" }

// compares reports whether the condition is about the old value.
func (o *setOptions) compares() bool { return strings.HasPrefix(o.cond, "if") }

// lookup returns the record at key. It reads the value only if the command returns it.
func (o *setOptions) lookup(t *Tx, key []byte) (op.Record, bool) {
	if o.get {
		return t.Lookup(key)
	}
	return t.Outline(key)
}

// refuses reports whether the record at key does not meet the condition of the command.
func (o *setOptions) refuses(t *Tx, key []byte) (bool, error) {
	rec, found := t.Outline(key)
	wantsEqual := strings.HasSuffix(o.cond, "eq")
	switch {
	case !o.compares():
		return o.cond == "nx" && found || o.cond == "xx" && !found, nil
	case !found:
		return wantsEqual, nil
	case rec.Tree:
		return true, wire.ErrorOf(op.ErrWrongType)
	case o.cond == "ifeq" || o.cond == "ifne":
		return t.hasValue(key, o.value) != wantsEqual, nil
	case len(o.value) != digestLength:
		return true, wire.Error("ERR must be exactly 16 hexadecimal characters")
	}
	rec, _ = t.Lookup(key)
	return bytes.EqualFold(digestOf(rec.Value), o.value) != wantsEqual, nil
}

func opSetNX(q Request) (op.Op, Render, error) {
	return op.Set{Key: q.Args[0], Value: q.Args[1], Lock: true, Cond: op.Cond{Kind: op.CondAbsent}}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Flag(!res.Unmet)
		}
	}, nil
}

func opSetEX(q Request) (op.Op, Render, error) {
	deadline, err := deadlineOf(q, q.Name, q.Args[1], 1)
	if err != nil {
		return nil, nil, err
	}
	return op.Set{Key: q.Args[0], Value: q.Args[2], TTL: ttlOf(deadline, q.Now)}, renderSet, nil
}

func runGetEX(t *Tx, q Request, r *wire.Reply) error {
	var o setOptions
	if err := o.parse(q.Args[1:], "persist", "ex", "px", "exat", "pxat"); err != nil {
		return err
	}
	rec, found, err := t.text(q.Args[0])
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
		t.endAt(q.Args[0], deadline)
		t.FixDeadline(q.Args[0], ifAbsolute(o.expiry, deadline))
	case o.expiry == "persist" && rec.Deadline != 0:
		t.persist(q.Args[0])
	}
	return nil
}

func runGetSet(t *Tx, q Request, r *wire.Reply) error {
	q.Args = append(slices.Clone(q.Args), []byte("GET"))
	return runSet(t, q, r)
}
