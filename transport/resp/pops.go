package resp

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Commands that take elements out of one of several collections, or move them to another one. Those that begin with b can wait, see
// waitIn. In transactions and scripts they do not.

func popCommands() []command {
	const waits = "write noscript blocking"
	butLast := keyRange{1, -2, 1}
	return []command{
		{name: "lmove", arity: 5, flags: "write denyoom", keys: twoKeys, steps: stepsMove, summary: "Moves an element from one list to another."},
		{name: "rpoplpush", arity: 3, flags: "write denyoom", keys: twoKeys, steps: stepsMove, summary: "Moves the last element of a list to the front of another."},
		{name: "smove", arity: 4, flags: "write fast", keys: twoKeys, steps: stepsMoveMember, summary: "Moves a member from one set to another."},
		{name: "lmpop", arity: -4, flags: "write movablekeys", counted: 1, steps: stepsPop, summary: "Pops elements from the first list that has any."},
		{name: "zmpop", arity: -4, flags: "write movablekeys", counted: 1, steps: stepsPop, summary: "Pops members from the first sorted set that has any."},
		{name: "blmove", arity: 6, flags: "write denyoom noscript blocking", keys: twoKeys, serve: awaitMove, steps: stepsMove, summary: "Moves an element from one list to another, and waits for one."},
		{name: "brpoplpush", arity: 4, flags: "write denyoom noscript blocking", keys: twoKeys, serve: awaitMove, steps: stepsMove, summary: "Moves the last element of a list to the front of another, and waits for one."},
		{name: "blpop", arity: -3, flags: waits, keys: butLast, serve: awaitPop, steps: stepsPop, summary: "Pops the first element of a list, and waits for one."},
		{name: "brpop", arity: -3, flags: waits, keys: butLast, serve: awaitPop, steps: stepsPop, summary: "Pops the last element of a list, and waits for one."},
		{name: "bzpopmin", arity: -3, flags: waits + " fast", keys: butLast, serve: awaitPop, steps: stepsPop, summary: "Pops the member with the lowest score, and waits for one."},
		{name: "bzpopmax", arity: -3, flags: waits + " fast", keys: butLast, serve: awaitPop, steps: stepsPop, summary: "Pops the member with the highest score, and waits for one."},
		{name: "blmpop", arity: -5, flags: "write blocking movablekeys", counted: 2, serve: awaitPop, steps: stepsPop, summary: "Pops elements from the first list that has any, and waits for one."},
		{name: "bzmpop", arity: -5, flags: "write blocking movablekeys", counted: 2, serve: awaitPop, steps: stepsPop, summary: "Pops members from the first sorted set that has any, and waits for one."},
	}
}

const errNumKeys = wire.Error("ERR numkeys should be greater than 0")

// pop is a command that takes elements out of the first of its collections that has any.
type pop struct {
	db      database
	verb    string // lpop, rpop, zpopmin or zpopmax
	keys    [][]byte
	count   []byte
	grouped bool // the elements are a list in the answer
	timeout time.Duration
}

func parsePop(q query) (x pop, err error) {
	if q.counted == 0 { // BLPOP key … timeout
		last := len(q.args) - 1
		x = pop{db: q.db, verb: q.name[1:], keys: q.args[:last], count: []byte("1")}
		x.timeout, err = parseTimeout(q.args[last])
		return x, err
	}
	args := q.args[q.counted-1:]
	n, ok := number.ParseInteger(args[0])
	if !ok || n < 1 {
		return x, errNumKeys
	}
	if n > int64(len(args)-2) {
		return x, wire.ErrSyntax
	}
	x = pop{db: q.db, keys: args[1 : 1+n], count: []byte("1"), grouped: true}
	where := strings.ToLower(string(args[1+n]))
	if strings.HasSuffix(q.name, "lmpop") {
		x.verb = map[string]string{"left": "lpop", "right": "rpop"}[where]
	} else {
		x.verb = map[string]string{"min": "zpopmin", "max": "zpopmax"}[where]
	}
	rest := args[2+n:]
	if x.verb == "" || len(rest) != 0 && (len(rest) < 2 || !strings.EqualFold(string(rest[0]), "count")) {
		return x, wire.ErrSyntax
	}
	if len(rest) > 0 {
		if count, ok := number.ParseInteger(rest[1]); !ok || count < 1 {
			return x, wire.Error("ERR count should be greater than 0")
		}
		x.count = rest[1]
	}
	if len(rest) > 2 {
		return x, wire.ErrSyntax
	}
	if q.counted == 2 {
		x.timeout, err = parseTimeout(q.args[0])
	}
	return x, err
}

// parseTimeout reads how long to wait. 0 is for ever.
func parseTimeout(arg []byte) (time.Duration, error) {
	seconds, ok := number.ParseScore(arg)
	ms := math.Ceil(seconds * 1000)
	switch {
	case !ok:
		return 0, wire.Error("ERR timeout is not a float or out of range")
	case ms < 0:
		return 0, wire.Error("ERR timeout is negative")
	case ms >= math.MaxInt64:
		return 0, wire.Error("ERR timeout is out of range")
	}
	return time.Duration(min(ms, float64(forEver/time.Millisecond))) * time.Millisecond, nil
}

// from takes elements out of the first of some keys that has any, and answers with them. do does a command on elements. A client that
// waits does not mind keys of other types.
func (x *pop) from(keys [][]byte, do func(op.Element) op.Result, waits bool, r *wire.Reply) (found bool, err error) {
	for _, key := range keys {
		res := do(op.Element{Key: key, Name: []byte(x.verb), Args: [][]byte{x.count}})
		a, bad := res.Elements()
		switch {
		case bad != nil && waits && bad.Field == op.FieldType:
		case bad != nil:
			return false, wire.ErrorOf(bad)
		case len(a.List) > 0:
			x.answer(r, key, a)
			return true, nil
		}
	}
	return false, nil
}

func (x *pop) answer(r *wire.Reply, key []byte, a collection.Answer) {
	key, _ = x.db.name(key)
	if !x.grouped {
		r.Array(1 + len(a.List))
		r.Bulk(key)
		r.Element(a.List)
		return
	}
	r.Array(2)
	r.Bulk(key)
	if a.Shape != collection.Scored {
		r.Bulks(a.List)
		return
	}
	r.Array(len(a.List) / 2)
	for pair := range slices.Chunk(a.List, 2) {
		r.Array(2)
		r.Element(pair)
	}
}

func stepsPop(t *attempt, q query, r *wire.Reply) error {
	x, err := parsePop(q)
	if err != nil {
		return err
	}
	found, err := x.from(x.keys, func(o op.Element) op.Result { return t.run(o) }, false, r)
	if err == nil && !found {
		r.NullArray()
	}
	return err
}

// move is a command that moves an element from one list to another.
type move struct {
	from, to  []byte
	pop, push string
	end       string // position of the element that is moved
	timeout   time.Duration
}

func parseMove(q query) (x move, err error) {
	x = move{from: q.args[0], to: q.args[1], pop: "rpop", push: "lpush", end: "-1"}
	if strings.HasSuffix(q.name, "move") {
		sides := [2]string{strings.ToLower(string(q.args[2])), strings.ToLower(string(q.args[3]))}
		for _, side := range sides {
			if side != "left" && side != "right" {
				return x, wire.ErrSyntax
			}
		}
		if sides[0] == "left" {
			x.pop, x.end = "lpop", "0"
		}
		if sides[1] == "right" {
			x.push = "rpush"
		}
	}
	if q.name[0] == 'b' {
		x.timeout, err = parseTimeout(q.args[len(q.args)-1])
	}
	return x, err
}

func stepsMove(t *attempt, q query, r *wire.Reply) error {
	x, err := parseMove(q)
	if err != nil {
		return err
	}
	found, err := x.in(t, r)
	if err == nil && !found {
		r.Null()
	}
	return err
}

func (x *move) in(t *attempt, r *wire.Reply) (found bool, err error) {
	if found, err = t.typed(x.from, "list"); !found || err != nil {
		return false, err
	}
	if _, err = t.typed(x.to, "list"); err != nil {
		return false, err
	}
	res := t.run(op.Elements{Key: x.from, Name: []byte("lindex"), Args: [][]byte{[]byte(x.end)}})
	if res.Err != nil || !res.Found {
		return false, wire.ResultError(res)
	}
	// It is pushed first, so that a list whose only element moves within it stays, with its time to live.
	push := op.Element{Key: x.to, Name: []byte(x.push), Args: [][]byte{res.Value}, Seed: rand.Uint64()}
	pop := op.Element{Key: x.from, Name: []byte(x.pop)}
	same := string(x.from) == string(x.to)
	if same && (x.pop == "lpop") == (x.push == "lpush") {
		r.Bulk(res.Value) // it stays where it is
		return true, nil
	}
	for _, o := range []op.Element{push, pop} {
		if res := t.run(o); res.Err != nil {
			return false, wire.ResultError(res)
		}
	}
	r.Bulk(res.Value)
	return true, nil
}

// stepsMoveMember is SMOVE.
func stepsMoveMember(t *attempt, q query, r *wire.Reply) error {
	found, err := t.typed(q.args[0], "set")
	if found && err == nil {
		_, err = t.typed(q.args[1], "set")
	}
	if !found || err != nil {
		r.Flag(false)
		return err
	}
	member := slices.Clone(q.args[2:3])
	res := t.run(op.Elements{Key: q.args[0], Name: []byte("sismember"), Args: member})
	if r.Flag(res.Number == 1); res.Number != 1 || string(q.args[0]) == string(q.args[1]) {
		return wire.ResultError(res)
	}
	for _, o := range []op.Element{{Key: q.args[0], Name: []byte("srem"), Args: member}, {Key: q.args[1], Name: []byte("sadd"), Args: member, Seed: rand.Uint64()}} {
		if res := t.run(o); res.Err != nil {
			return wire.ResultError(res)
		}
	}
	return nil
}
