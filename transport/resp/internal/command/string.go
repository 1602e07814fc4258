package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func stringCommands() []Spec {
	return []Spec{
		{Name: "get", Arity: 2, Flags: ReadOnly | Fast, Keys: OneKey, Op: opGet, Lookup: LookUpValue, Summary: "Returns the string value of a key."},
		{Name: "set", Arity: -3, Flags: Write | DenyOOM | Timed, Keys: OneKey, Op: opSet, Run: runSet, Summary: "Sets the string value of a key."},
		{Name: "setnx", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opSetNX, Summary: "Sets the value of a key only when there is none."},
		{Name: "setex", Arity: 4, Flags: Write | DenyOOM | Timed, Keys: OneKey, Op: opSetEX, Summary: "Sets the value and expiration time of a key."},
		{Name: "psetex", Arity: 4, Flags: Write | DenyOOM | Timed, Keys: OneKey, Op: opSetEX, Summary: "Sets the value and expiration time in milliseconds of a key."},
		{Name: "getset", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Run: runGetSet, Summary: "Returns the previous value of a key after setting a new one."},
		{Name: "getdel", Arity: 2, Flags: Write | Fast, Keys: OneKey, Run: runGetDel, Summary: "Returns the value of a key after deleting it."},
		{Name: "getex", Arity: -2, Flags: Write | Fast | Timed, Keys: OneKey, Run: runGetEX, Summary: "Returns the value of a key after setting its expiration time."},
		{Name: "incr", Arity: 2, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opAdd, Event: "incrby", Summary: "Increments the integer value of a key by one."},
		{Name: "decr", Arity: 2, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opAdd, Event: "incrby", Summary: "Decrements the integer value of a key by one."},
		{Name: "incrby", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opAdd, Event: "incrby", Summary: "Increments the integer value of a key by a number."},
		{Name: "decrby", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opAdd, Event: "incrby", Summary: "Decrements the integer value of a key by a number."},
		{Name: "incrbyfloat", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Run: runIncrByFloat, Summary: "Increments the number at a key by a floating point number."},
		{Name: "append", Arity: 3, Flags: Write | DenyOOM | Fast, Keys: OneKey, Op: opAppend, Summary: "Appends a string to the value of a key."},
		{Name: "strlen", Arity: 2, Flags: ReadOnly | Fast, Keys: OneKey, Op: opStat, Lookup: LookUpStat, RenderStat: renderLength, Summary: "Returns the length of a string value."},
		{Name: "getrange", Arity: 4, Flags: ReadOnly, Keys: OneKey, Op: opGetRange, Summary: "Returns a part of the string at a key."},
		{Name: "substr", Arity: 4, Flags: ReadOnly, Keys: OneKey, Op: opGetRange, Summary: "Returns a part of the string at a key."},
		{Name: "lcs", Arity: -3, Flags: ReadOnly, Keys: twoKeys, Run: runLCS, Summary: "Finds the longest common text of two strings."},
		{Name: "setrange", Arity: 4, Flags: Write | DenyOOM, Keys: OneKey, Op: opSetRange, Summary: "Overwrites a part of a string value."},
		{Name: "mget", Arity: -2, Flags: ReadOnly | Fast, Keys: AllKeys, Run: runMGet, Lookup: LookUpValues, Summary: "Returns the values of keys."},
		{Name: "mset", Arity: -3, Flags: Write | DenyOOM, Keys: pairs, Run: runMSet, Summary: "Sets the values of keys, all or none."},
		{Name: "msetnx", Arity: -3, Flags: Write | DenyOOM, Keys: pairs, Run: runMSet, Summary: "Sets the values of keys when none exists."},
		{Name: "msetex", Arity: -4, Flags: Write | DenyOOM | MovableKeys, Keys: countedPairs, Run: runMSetEX, Summary: "Sets the values and the expiration time of keys, all or none."},
		{Name: "delex", Arity: -2, Flags: Write | Fast, Keys: OneKey, Run: runDelEX, Summary: "Deletes a key if its value or digest meets a condition."},
		{Name: "delifeq", Arity: 3, Flags: Write | Fast, Keys: OneKey, Run: runDelIfEqual, Summary: "Deletes a key if it has a value."},
		{Name: "digest", Arity: 2, Flags: ReadOnly | Fast | Searches, Keys: OneKey, Op: opDigest, Summary: "Returns the XXH3 hash of a string value."},
	}
}

func opGet(q Request) (op.Op, Render, error) { return op.Get{Key: q.Args[0]}, RenderValue, nil }

// replyLong appends the string at key if it fits into no message, and reports whether it has. Only the reply then holds a copy.
func (t *Tx) replyLong(key []byte, r *wire.Reply) bool {
	text, isLong := t.LongString(key)
	if isLong {
		r.BulkOf(text.Len(), text.Read)
	}
	return isLong
}

// replyLongRange is replyLong for a part of a string.
func (t *Tx) replyLongRange(o op.GetRange, r *wire.Reply) bool {
	text, isLong := t.LongString(o.Key)
	if !isLong {
		return false
	}
	from, to := o.Within(text.Len())
	if wire.IsLong(to - from) {
		r.BulkOf(to-from, func(at int, into []byte) { text.Read(from+at, into) })
	}
	return wire.IsLong(to - from)
}

func RenderValue(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Record(res.Value, res.Found)
	}
}

func renderFound(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Flag(res.Found)
	}
}

func renderNumber(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Integer(res.Number)
	}
}

func opAdd(q Request) (op.Op, Render, error) {
	delta := int64(1)
	if len(q.Args) == 2 {
		n, ok := number.ParseInteger(q.Args[1])
		if !ok {
			return nil, nil, wire.ErrNotInteger
		}
		delta = n
	}
	if q.Name == "decr" || q.Name == "decrby" {
		if delta == math.MinInt64 {
			return nil, nil, wire.Error("ERR decrement would overflow")
		}
		delta = -delta
	}
	return op.Add{Key: q.Args[0], Delta: delta}, renderNumber, nil
}

func renderLength(r *wire.Reply, res op.Result) {
	if len(res.Value) > 0 {
		r.Fail(string(wire.ErrorOf(op.ErrWrongType)))
		return
	}
	renderNumber(r, res)
}

func opGetRange(q Request) (op.Op, Render, error) {
	start, ok1 := number.ParseInteger(q.Args[1])
	end, ok2 := number.ParseInteger(q.Args[2])
	if !ok1 || !ok2 {
		return nil, nil, wire.ErrNotInteger
	}
	return q.getRange(start, end, (*wire.Reply).Bulk)
}

// getRange returns the operation that reads the bytes from start to end, as GETRANGE does. render gets these bytes.
func (q Request) getRange(start, end int64, render func(r *wire.Reply, part []byte)) (op.Op, Render, error) {
	o := op.GetRange{Key: q.Args[0], Start: start, End: end}
	if compat.At(q.Features).StringParts {
		return o, func(r *wire.Reply, res op.Result) {
			if wire.Check(r, res) {
				render(r, res.Value)
			}
		}, nil
	}
	return op.Get{Key: o.Key}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			from, to := o.Within(len(res.Value))
			render(r, res.Value[from:to])
		}
	}, nil
}

func runGetSet(t *Tx, q Request, r *wire.Reply) error {
	q.Args = append(slices.Clone(q.Args), []byte("GET"))
	return runSet(t, q, r)
}

func runGetDel(t *Tx, q Request, r *wire.Reply) error {
	rec, found, err := t.text(q.Args[0])
	if err != nil {
		return err
	}
	r.Record(rec.Value, found)
	t.delete(q.Args[0])
	return nil
}

func runIncrByFloat(t *Tx, q Request, r *wire.Reply) error {
	rec, found, err := t.text(q.Args[0])
	if err != nil {
		return err
	}
	if !found {
		rec.Value = []byte("0")
	}
	n, ok1 := number.ParseSum(rec.Value)
	delta, ok2 := number.ParseSum(q.Args[1])
	if !ok1 || !ok2 {
		return wire.ErrNotFloat
	}
	sum, finite := number.AddFloats(n, delta)
	if !finite {
		return wire.Error("ERR increment would produce NaN or Infinity")
	}
	r.Text(sum)
	rec.Value = []byte(sum)
	rec.Counter = true
	return t.put(q.Args[0], rec, q.Name)
}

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
		t.Notify(key, genericEvents, "expire")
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

// hasValue loads the string at key only if it has the length of value.
func (t *Tx) hasValue(key, value []byte) bool {
	if t.Length(key) != len(value) {
		return false
	}
	rec, _ := t.Lookup(key)
	return bytes.Equal(rec.Value, value)
}

const digestLength = 16

func digestOf(value []byte) []byte { return fmt.Appendf(nil, "%0*x", digestLength, xxh3.Hash(value)) }

func opDigest(q Request) (op.Op, Render, error) {
	return op.Get{Key: q.Args[0]}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Record(digestOf(res.Value), res.Found)
		}
	}, nil
}

func runDelEX(t *Tx, q Request, r *wire.Reply) error {
	if len(q.Args) != 1 && len(q.Args) != 3 {
		return wire.ErrArity(q.Name)
	}
	var o setOptions
	switch rec, found := t.Outline(q.Args[0]); {
	case !found || len(q.Args) == 1:
	case rec.Tree:
		return wire.Error("ERR Key should be of string type if conditions are specified")
	case o.parse(q.Args[1:], "ifeq", "ifne", "ifdeq", "ifdne") != nil:
		return wire.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	}
	return t.deleteIf(q.Args[0], o, r)
}

func runDelIfEqual(t *Tx, q Request, r *wire.Reply) error {
	return t.deleteIf(q.Args[0], setOptions{cond: "ifeq", value: q.Args[1]}, r)
}

func (t *Tx) deleteIf(key []byte, o setOptions, r *wire.Reply) error {
	refused, err := o.refuses(t, key)
	r.Flag(!refused && t.delete(key))
	return err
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

// Commands that write a part of a value. Only that part goes through the log.

// splice returns the operation that writes part at a position, or at the end.
func (q Request) splice(at int64, part, mask []byte) (op.Op, error) {
	limits := op.Limits{MaxValue: int(q.MaxValue), Features: q.Features}
	limit := int64(limits.MaxString())
	switch end := at + int64(len(part)); {
	case at > maxBits/8 || end > maxBits/8: // Redis refuses that too
		return nil, wire.ErrTooLong
	case end > limit:
		return nil, wire.LimitError(fmt.Sprintf("ERR the value would have more than %d bytes, the limit%s", limit, limits.Remedy()))
	}
	return op.Splice{Key: q.Args[0], At: at, Part: part, Mask: mask, Max: limit}, nil
}

func opAppend(q Request) (op.Op, Render, error) {
	o, err := q.splice(op.AtEnd, q.Args[1], nil)
	return o, renderNumber, err
}

func opSetRange(q Request) (op.Op, Render, error) {
	offset, ok := number.ParseInteger(q.Args[1])
	switch {
	case !ok:
		return nil, nil, wire.ErrNotInteger
	case offset < 0:
		return nil, nil, wire.ErrOffset
	case len(q.Args[2]) == 0: // nothing changes
		return op.Stat{Key: q.Args[0]}, renderLength, nil
	}
	o, err := q.splice(offset, q.Args[2], nil)
	return o, renderNumber, err
}

func runMGet(t *Tx, q Request, r *wire.Reply) error {
	size := 0
	for _, key := range q.Args {
		t.Trim()
		if length := t.Length(key); !wire.IsLong(length) {
			size += length
		}
	}
	r.Expect(size)
	r.Array(len(q.Args))
	for _, key := range q.Args {
		if r.Over { // the caller reports it
			return nil
		}
		t.Trim()
		if t.replyLong(key, r) {
			continue
		}
		rec, found := t.Lookup(key)
		r.LastingRecord(rec.Value, found && !rec.Tree)
	}
	return nil
}

func runMSet(t *Tx, q Request, r *wire.Reply) error {
	if len(q.Args)%2 != 0 {
		return wire.ErrArity(q.Name)
	}
	for i := 0; q.Name == "msetnx" && i < len(q.Args); i += 2 {
		if _, found := t.Outline(q.Args[i]); found {
			r.Flag(false)
			return nil
		}
	}
	for i := 0; i < len(q.Args); i += 2 {
		if err := t.put(q.Args[i], op.Record{Value: q.Args[i+1], Sticky: q.Name == "msetnx"}, "set"); err != nil {
			return err
		}
	}
	if q.Name == "msetnx" {
		r.Flag(true)
	} else {
		r.OK()
	}
	return nil
}

// countedPairs are keys with their values, behind their number.
var countedPairs = KeyRange{step: behindCount}

const behindCount = -2

func cutCountedPairs(args [][]byte) (list, rest [][]byte, err error) {
	n, ok := number.ParseInteger(args[0])
	switch {
	case !ok || n < 1:
		return nil, nil, wire.Error("ERR invalid numkeys value")
	case n > int64(len(args)-1)/2:
		return nil, nil, wire.Error("ERR wrong number of key-value pairs")
	}
	return args[1 : 1+2*n], args[1+2*n:], nil
}

func runMSetEX(t *Tx, q Request, r *wire.Reply) error {
	var o setOptions
	list, rest, err := cutCountedPairs(q.Args)
	if err := cmp.Or(err, o.parse(rest, "nx", "xx", "keepttl", "ex", "px", "exat", "pxat")); err != nil {
		return err
	}
	deadline, err := o.deadline(q)
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(list, 2) {
		if o.cond != "" && t.Exists(pair[0]) != (o.cond == "xx") {
			r.Flag(false)
			return nil
		}
	}
	before := t.Savepoint()
	for pair := range slices.Chunk(list, 2) {
		if err := o.store(t, pair[0], pair[1], deadline); err != nil {
			t.Rollback(before) // a script may catch the error
			return err
		}
	}
	r.Flag(true)
	return nil
}
