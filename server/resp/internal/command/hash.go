package command

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func hashCommands() []Spec {
	return []Spec{
		{Name: "hdel", Arity: -3, ACL: "hash", Summary: "Removes fields from a hash.",
			Flags: Write | Fast | MaySkipFields | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "hexists", Arity: 3, ACL: "hash", Summary: "Checks whether a hash has a field.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "hexpire", Arity: -6, ACL: "hash", Summary: "Lets fields expire after some seconds.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Shown: "+denyoom", Op: opExpireFields, Notify: notifyFieldEnds},
		{Name: "hexpireat", Arity: -6, ACL: "hash", Summary: "Lets fields expire at a Unix time in seconds.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Shown: "+denyoom", Op: opExpireFields, Notify: notifyFieldEnds},
		{Name: "hexpiretime", Arity: -5, ACL: "hash", Summary: "Shows when fields expire, as Unix times in seconds.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hget", Arity: 3, ACL: "hash", Summary: "Reads one field of a hash.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hgetall", Arity: 2, ACL: "hash", Summary: "Reads a whole hash.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Op: opElements,
			list: &listReader{"hlen", readFields}, Lookup: LookUpElements},
		{Name: "hgetdel", Arity: -5, ACL: "hash", Summary: "Reads fields of a hash, and removes them.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runTakeFields},
		{Name: "hgetex", Arity: -5, ACL: "hash", Summary: "Reads fields of a hash, and changes when they expire.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: ClaimRemoval, Run: runGetFields},
		{Name: "hincrby", Arity: 4, ACL: "hash", Summary: "Adds an integer to the number in a field.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: claimAnySize, Op: opElements},
		{Name: "hincrbyfloat", Arity: 4, ACL: "hash", Summary: "Adds a decimal number to the number in a field.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: claimAnySize, Op: opElements,
			check: shortenIncrement},
		{Name: "hkeys", Arity: 2, ACL: "hash", Summary: "Lists the names of the fields of a hash.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Op: opElements,
			list: &listReader{"hlen", readFields}, Lookup: LookUpElements},
		{Name: "hlen", Arity: 2, ACL: "hash", Summary: "Counts the fields of a hash.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "hmget", Arity: -3, ACL: "hash", Summary: "Reads several fields of a hash.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hmset", Arity: -4, ACL: "hash", Summary: "Is HSET, but replies with OK.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Op: opPairs, Event: "hset"},
		{Name: "hpersist", Arity: -5, ACL: "hash", Summary: "Keeps fields from expiring.",
			Flags: Write | Fast | MaySkipFields | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Op: opElements},
		{Name: "hpexpire", Arity: -6, ACL: "hash", Summary: "Lets fields expire after some milliseconds.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Shown: "+denyoom", Op: opExpireFields, Notify: notifyFieldEnds},
		{Name: "hpexpireat", Arity: -6, ACL: "hash", Summary: "Lets fields expire at a Unix time in milliseconds.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Shown: "+denyoom", Op: opExpireFields, Notify: notifyFieldEnds},
		{Name: "hpexpiretime", Arity: -5, ACL: "hash", Summary: "Shows when fields expire, as Unix times in milliseconds.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hpttl", Arity: -5, ACL: "hash", Summary: "Shows how many milliseconds fields have left.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hrandfield", Arity: -2, ACL: "hash", Summary: "Picks fields of a hash at random.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opElements, check: checkRandom,
			Lookup: LookUpElements},
		{Name: "hscan", Arity: -3, ACL: "hash", Summary: "Reads a hash step by step, with a cursor.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opScan, Lookup: LookUpOperation},
		{Name: "hset", Arity: -4, ACL: "hash", Summary: "Writes fields of a hash, and counts the new ones.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Op: opPairs},
		{Name: "hsetex", Arity: -6, ACL: "hash", Summary: "Writes fields of a hash, and sets when they expire.",
			Flags: Write | DenyOOM | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Run: runSetFields},
		{Name: "hsetnx", Arity: 4, ACL: "hash", Summary: "Writes a field, unless the hash has it.",
			Flags: Write | DenyOOM | Fast | MaySkipFields | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements,
			Event: "hset"},
		{Name: "hstrlen", Arity: 3, ACL: "hash", Summary: "Counts the bytes in a field.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "httl", Arity: -5, ACL: "hash", Summary: "Shows how many seconds fields have left.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "hvals", Arity: 2, ACL: "hash", Summary: "Lists the values of a hash.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Op: opElements,
			list: &listReader{"hlen", readFields}, Lookup: LookUpElements},
	}
}

func opPairs(q Request) (op.Op, Render, error) {
	if len(q.Args)%2 == 0 {
		return nil, nil, wire.ErrArity(q.Name)
	}
	return opElements(q)
}

// shortenIncrement is for HINCRBYFLOAT, see longNumber.
func shortenIncrement(args [][]byte) error {
	if len(args[1]) > longNumber {
		if n, ok := number.ParseSum(args[1]); ok {
			args[1] = n.Append(nil, 'e', 24) // more digits than an 80-bit float has
		}
	}
	return nil
}

// notifyFieldEnds is for HEXPIRE and its relatives. They answer 1 for a field with a new deadline, and 2 for one that they have deleted.
func notifyFieldEnds(t *Tx, o op.Element) func(op.Result, bool) {
	return func(res op.Result, _ bool) {
		a, _ := res.ElementsHere() // it has succeeded
		answered := func(n string) bool { return slices.ContainsFunc(a.List, func(v []byte) bool { return string(v) == n }) }
		t.notifyIf(answered("2"), o, "hdel")
		t.notifyIf(answered("1"), o, "hexpire")
	}
}

// fieldTime returns the time for a verb such as hpexpire. Valkey takes later ones than Redis and the verbs do, so it shortens those.
func fieldTime(q Request, verb string, amount []byte) ([]byte, error) {
	unit := int64(1000)
	if strings.HasPrefix(verb, "hp") {
		unit = 1
	}
	switch n, ok := number.ParseInteger(amount); {
	case !ok:
		return nil, wire.ErrNotInteger
	case n < 0:
		return nil, wire.Error("ERR invalid expire time, must be >= 0")
	case n > math.MaxInt64/unit:
		return nil, wire.ErrExpire(q.Name)
	default:
		return strconv.AppendInt(nil, min(n, collection.MaxFieldEnd/unit), 10), nil
	}
}

// opExpireFields is for HEXPIRE and its relatives. Redis 8 also takes the condition behind the fields, and replicates it there.
func opExpireFields(q Request) (op.Op, Render, error) {
	amount, err := fieldTime(q, q.Name, q.Args[1])
	if err != nil {
		return nil, nil, err
	}
	rest := q.Args[2:]
	last := len(rest) - 1
	if n, _ := number.ParseInteger(rest[1]); is(rest[0], "fields") && n == int64(last-2) && is(rest[last], "nx", "xx", "gt", "lt") {
		rest = slices.Concat(rest[last:], rest[:last])
	}
	return element(q.Args[0], q.Name, append([][]byte{amount}, rest...)), RenderElements, nil
}

// fieldOptions are the arguments of HSETEX and HGETEX behind the key. They may come in any order.
type fieldOptions struct {
	list      [][]byte // behind FIELDS
	fields    [][]byte // list without values
	fieldCond string   // fnx, fxx, or "" for none
	keyCond   string   // nx, xx, or "" for none. Only Valkey has it
	expiry    string   // keepttl, a verb that changes deadlines, or "" for none
	amount    [][]byte // the first argument of that verb, if it takes a time
}

var fieldExpiries = map[string]string{"ex": "hexpire", "px": "hpexpire", "exat": "hexpireat", "pxat": "hpexpireat", "persist": "hpersist", "keepttl": "keepttl"}

// parseFieldOptions reads fields of width arguments each. untimed is the command's option of expiry that takes no time.
func parseFieldOptions(q Request, width int, untimed string, conditions ...string) (o fieldOptions, err error) {
	for args := q.Args[1:]; len(args) > 0 && err == nil; {
		arg, option := args[0], strings.ToLower(wire.Excerpt(args[0]))
		switch args = args[1:]; {
		case option == "fields":
			args, err = o.cutFields(args, width)
		case is(arg, conditions...):
			err = o.setCondition(option)
		case !is(arg, "ex", "px", "exat", "pxat", untimed):
			err = wire.Error("ERR unknown argument: " + wire.Excerpt(arg))
		case o.expiry != "":
			err = wire.Error("ERR Only one of EX, PX, EXAT, PXAT or " + untimed + " arguments can be specified")
		case is(arg, untimed):
			o.expiry = fieldExpiries[option]
		case len(args) == 0:
			err = wire.Error("ERR missing expire time")
		default:
			o.expiry, o.amount = fieldExpiries[option], make([][]byte, 1)
			o.amount[0], err = fieldTime(q, o.expiry, args[0])
			args = args[1:]
		}
	}
	if err == nil && o.list == nil {
		err = wire.Error("ERR missing FIELDS argument")
	}
	return o, err
}

func (o *fieldOptions) setCondition(option string) error {
	cond, choice := &o.keyCond, "XX or NX"
	if option[0] == 'f' {
		cond, choice = &o.fieldCond, "FXX or FNX"
	}
	if *cond != "" {
		return wire.Error("ERR Only one of " + choice + " arguments can be specified")
	}
	*cond = option
	return nil
}

// cutFields reads what follows the word FIELDS.
func (o *fieldOptions) cutFields(args [][]byte, width int) (rest [][]byte, err error) {
	n, ok := int64(0), false
	if len(args) > 0 {
		n, ok = number.ParseInteger(args[0])
	}
	switch {
	case o.list != nil:
		return nil, wire.Error("ERR FIELDS keyword specified multiple times")
	case !ok || n < 1:
		return nil, wire.Error("ERR invalid number of fields")
	case n > int64((len(args)-1)/width):
		return nil, wire.Error("ERR wrong number of arguments")
	}
	o.list = args[1 : 1+int(n)*width]
	for field := range slices.Chunk(o.list, width) {
		o.fields = append(o.fields, field[0])
	}
	return args[1+len(o.list):], nil
}

// counted returns the fields as the verbs on deadlines take them.
func (o *fieldOptions) counted() [][]byte {
	return append(words("fields", strconv.Itoa(len(o.fields))), o.fields...)
}

// Answers of those verbs for a field.
const (
	noField    = "-2"
	noDeadline = "-1"
)

// expire changes the deadlines of the fields, if an option says so. It returns the verb's answer for each.
func (o *fieldOptions) expire(t *Tx, key []byte) ([][]byte, error) {
	if o.expiry == "" {
		return nil, nil
	}
	res := t.Change(element(key, o.expiry, slices.Concat(o.amount, o.counted())))
	a, _ := res.ElementsHere() // its error is that of res
	return a.List, wire.ResultError(res)
}

// runSetFields is HSETEX.
func runSetFields(t *Tx, q Request, r *wire.Reply) error {
	o, err := parseFieldOptions(q, 2, "KEEPTTL", "fnx", "fxx", "nx", "xx")
	if err != nil {
		return err
	}
	key := q.Args[0]
	deadlines, err := t.list(key, "hpexpiretime", o.counted()...)
	if err != nil {
		return err
	}
	met := o.keyCond == "" || t.Exists(key) == (o.keyCond == "xx")
	var kept [][]byte
	for i, deadline := range deadlines {
		exists := string(deadline) != noField
		met = met && (o.fieldCond == "" || exists == (o.fieldCond == "fxx"))
		if exists && string(deadline) != noDeadline {
			kept = append(kept, deadline, o.fields[i])
		}
	}
	if r.Flag(met); !met {
		return nil
	}
	if err := wire.ResultError(t.Change(element(key, "hset", o.list))); err != nil {
		return err
	}
	if o.expiry == "keepttl" {
		return t.fill(key, "hash|end", kept)
	}
	_, err = o.expire(t, key)
	return err
}

// runGetFields is HGETEX.
func runGetFields(t *Tx, q Request, r *wire.Reply) error {
	o, err := parseFieldOptions(q, 1, "PERSIST")
	if err != nil {
		return err
	}
	return o.get(t, q.Args[0], r)
}

// runTakeFields is HGETDEL: an HGETEX whose deadline has passed.
func runTakeFields(t *Tx, q Request, r *wire.Reply) error {
	if err := collection.Find([]byte("hpersist")).Check(q.Args[1:]); err != nil { // it takes the same arguments
		return wire.Error("ERR " + err.Error())
	}
	o := fieldOptions{fields: q.Args[3:], expiry: "hpexpireat", amount: words("0")}
	return o.get(t, q.Args[0], r)
}

func (o *fieldOptions) get(t *Tx, key []byte, r *wire.Reply) error {
	values, err := t.list(key, "hmget", o.fields...)
	if err != nil {
		return err
	}
	answers, err := o.expire(t, key)
	for i, answer := range answers {
		if string(answer) == noField { // perhaps it is named twice, and was deleted the first time
			values[i] = nil
		}
	}
	RenderAnswer(r, &collection.Answer{Shape: collection.Values, List: values})
	return err
}
