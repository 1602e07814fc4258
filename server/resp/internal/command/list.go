package command

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func listCommands() []Spec {
	return withElements(collection.List, []Spec{
		{Name: "lpushx", Event: "lpush"},
		{Name: "rpushx", Event: "rpush"},
		{Name: "lpop", Flags: TakesCount, check: atMost(1, wire.ErrArity("lpop"))},
		{Name: "rpop", Flags: TakesCount, check: atMost(1, wire.ErrArity("rpop"))},
		{Name: "lrem", Flags: Searches},
		{Name: "linsert", Flags: Searches},
		{Name: "lpos", Flags: Searches},
		{Name: "ltrim", Notify: notifyTrim},
		{Name: "lmove", Arity: 5, Flags: Write | DenyOOM, Keys: twoKeys, Run: runMove, Summary: "Moves an element from one list to another."},
		{Name: "rpoplpush", Arity: 3, Flags: Write | DenyOOM, Keys: twoKeys, Run: runMove, Summary: "Moves the last element of a list to the front of another."},
		{Name: "lmpop", Arity: -4, Flags: Write | MovableKeys, Counted: 1, Run: runPop, Summary: "Pops elements from the first list that has any."},
		{Name: "blmove", Arity: 6, Flags: Write | DenyOOM | Blocking, Keys: twoKeys, Run: runMove, Summary: "Moves an element from one list to another, and waits for one."},
		{Name: "brpoplpush", Arity: 4, Flags: Write | DenyOOM | Blocking, Keys: twoKeys, Run: runMove, Summary: "Moves the last element of a list to the front of another, and waits for one."},
		{Name: "blpop", Arity: -3, Flags: waits, Keys: butLast, Run: runPop, Summary: "Pops the first element of a list, and waits for one."},
		{Name: "brpop", Arity: -3, Flags: waits, Keys: butLast, Run: runPop, Summary: "Pops the last element of a list, and waits for one."},
		{Name: "blmpop", Arity: -5, Flags: Write | Blocking | MovableKeys, Counted: 2, Run: runPop, Summary: "Pops elements from the first list that has any, and waits for one."},
	})
}

// notifyTrim is for LTRIM, which has an event even if it removes nothing.
func notifyTrim(t *Tx, o op.Element) func(op.Result, bool) {
	existed := t.Exists(o.Key)
	return func(op.Result, bool) { t.notifyIf(existed, o, "ltrim") }
}

// Move is a command that moves an element from one list to another.
type Move struct {
	From, To  []byte
	pop, push string
	end       string // position of the element that is moved
	Timeout   time.Duration
}

func ParseMove(q Request) (x Move, err error) {
	x = Move{From: q.Args[0], To: q.Args[1], pop: "rpop", push: "lpush", end: "-1"}
	if strings.HasSuffix(q.Name, "move") {
		sides := [2]string{strings.ToLower(string(q.Args[2])), strings.ToLower(string(q.Args[3]))}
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
	if q.Name[0] == 'b' {
		x.Timeout, err = parseTimeout(q.Args[len(q.Args)-1])
	}
	return x, err
}

func runMove(t *Tx, q Request, r *wire.Reply) error {
	x, err := ParseMove(q)
	if err != nil {
		return err
	}
	found, err := x.In(t, r)
	if err == nil && !found {
		r.Null()
	}
	return err
}

// In moves an element and answers with it, if there is one.
func (x *Move) In(t *Tx, r *wire.Reply) (found bool, err error) {
	if found, err = t.Typed(x.From, "list"); !found || err != nil {
		return false, err
	}
	if _, err = t.Typed(x.To, "list"); err != nil {
		return false, err
	}
	res := t.run(op.Elements{Key: x.From, Name: []byte("lindex"), Args: [][]byte{[]byte(x.end)}})
	if res.Err != nil || !res.Found {
		return false, wire.ResultError(res)
	}
	// It is pushed first, so that a list whose only element moves within it stays, with its time to live.
	push := op.Element{Key: x.To, Name: []byte(x.push), Args: [][]byte{res.Value}, Seed: rand.Uint64()}
	pop := op.Element{Key: x.From, Name: []byte(x.pop)}
	same := string(x.From) == string(x.To)
	if same && (x.pop == "lpop") == (x.push == "lpush") {
		t.notifyIf(true, push, x.push)
		t.notifyIf(true, pop, x.pop)
		r.Bulk(res.Value) // it stays where it is
		return true, nil
	}
	for _, o := range []op.Element{push, pop} {
		if res := t.Change(o); res.Err != nil {
			return false, wire.ResultError(res)
		}
	}
	r.Bulk(res.Value)
	return true, nil
}
