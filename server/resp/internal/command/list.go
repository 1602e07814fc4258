package command

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func listCommands() []Spec {
	return []Spec{
		{Name: "blmove", Arity: 6, ACL: "list", Summary: "Is LMOVE, but waits for an element.",
			Flags: Write | DenyOOM | Blocking, Keys: twoKeys, KeyFlags: "RW access delete, RW insert", Sources: NoSources, Claim: claimAnySize, Run: runMove},
		{Name: "blmpop", Arity: -5, ACL: "list", Summary: "Is LMPOP, but waits for an element.",
			Flags: Write | Blocking | MovableKeys, Counted: 2, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "blpop", Arity: -3, ACL: "list", Summary: "Takes the head of the first list that has one, or waits.",
			Flags: Write | Blocking, Keys: butLast, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "brpop", Arity: -3, ACL: "list", Summary: "Takes the tail of the first list that has one, or waits.",
			Flags: Write | Blocking, Keys: butLast, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "brpoplpush", Arity: 4, ACL: "list", Summary: "Is RPOPLPUSH, but waits for an element.",
			Flags: Write | DenyOOM | Blocking, Keys: twoKeys, KeyFlags: "RW access delete, RW insert", Sources: NoSources, Claim: claimAnySize, Run: runMove},
		{Name: "lindex", Arity: 3, ACL: "list", Summary: "Reads the element at a position of a list.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "linsert", Arity: 5, ACL: "list", Summary: "Adds an element next to another one in a list.",
			Flags: Write | DenyOOM | Searches | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements},
		{Name: "llen", Arity: 2, ACL: "list", Summary: "Counts the elements of a list.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "lmove", Arity: 5, ACL: "list", Summary: "Moves an element from an end of one list to an end of another.",
			Flags: Write | DenyOOM, Keys: twoKeys, KeyFlags: "RW access delete, RW insert", Sources: NoSources, Claim: claimAnySize, Run: runMove},
		{Name: "lmpop", Arity: -4, ACL: "list", Summary: "Takes elements from the first list that has any.",
			Flags: Write | MovableKeys, Counted: 1, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "lpop", Arity: -2, ACL: "list", Summary: "Takes elements from the head of a list.",
			Flags: Write | Fast | TakesCount | plainAnswer, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval,
			Op: opElements, check: atMost(1, wire.ErrArity("lpop"))},
		{Name: "lpos", Arity: -3, ACL: "list", Summary: "Finds the positions of an element in a list.",
			Flags: ReadOnly | Searches | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements},
		{Name: "lpush", Arity: -3, ACL: "list", Summary: "Adds elements at the head of a list.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements},
		{Name: "lpushx", Arity: -3, ACL: "list", Summary: "Is LPUSH, but creates no list.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements, Event: "lpush"},
		{Name: "lrange", Arity: 4, ACL: "list", Summary: "Reads a range of positions of a list.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, list: &listReader{"llen", readRange}, Lookup: LookUpElements},
		{Name: "lrem", Arity: 4, ACL: "list", Summary: "Removes the elements of a list that have a given value.",
			Flags: Write | Searches | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "lset", Arity: 4, ACL: "list", Summary: "Replaces the element at a position of a list.",
			Flags: Write | DenyOOM | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Op: opElements},
		{Name: "ltrim", Arity: 4, ACL: "list", Summary: "Keeps only a range of positions of a list.",
			Flags: Write | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements, Notify: notifyTrim},
		{Name: "rpop", Arity: -2, ACL: "list", Summary: "Takes elements from the tail of a list.",
			Flags: Write | Fast | TakesCount | plainAnswer, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval,
			Op: opElements, check: atMost(1, wire.ErrArity("rpop"))},
		{Name: "rpoplpush", Arity: 3, ACL: "list", Summary: "Moves the tail of one list to the head of another.",
			Flags: Write | DenyOOM, Keys: twoKeys, KeyFlags: "RW access delete, RW insert", Sources: NoSources, Claim: claimAnySize, Run: runMove},
		{Name: "rpush", Arity: -3, ACL: "list", Summary: "Adds elements at the tail of a list.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements},
		{Name: "rpushx", Arity: -3, ACL: "list", Summary: "Is RPUSH, but creates no list.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements, Event: "rpush"},
	}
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
