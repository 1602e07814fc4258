package command

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func setCommands() []Spec {
	return []Spec{
		{Name: "sadd", Arity: -3, ACL: "set", Summary: "Puts members into a set, and counts the new ones.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW insert", Claim: claimElements, Op: opElements},
		{Name: "scard", Arity: 2, ACL: "set", Summary: "Counts the members of a set.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "sdiff", Arity: -2, ACL: "set", Summary: "Lists the members of the first set that no other one has.",
			Flags: ReadOnly | MayBeLong, Keys: AllKeys, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Run: runSets},
		{Name: "sdiffstore", Arity: -3, ACL: "set", Summary: "Stores the result of SDIFF.",
			Flags: Write | DenyOOM | MayBeLong, Keys: AllKeys, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize, Run: runSets},
		{Name: "sinter", Arity: -2, ACL: "set", Summary: "Lists the members that several sets share.",
			Flags: ReadOnly | MayBeLong, Keys: AllKeys, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Run: runSets},
		{Name: "sintercard", Arity: -3, ACL: "set", Summary: "Counts the members that several sets share.",
			Flags: ReadOnly | MovableKeys | MayBeLong, Counted: 1, KeyFlags: "RO access", Run: runSetCard},
		{Name: "sinterstore", Arity: -3, ACL: "set", Summary: "Stores the result of SINTER.",
			Flags: Write | DenyOOM | MayBeLong, Keys: AllKeys, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize, Run: runSets},
		{Name: "sismember", Arity: 3, ACL: "set", Summary: "Checks whether a set has a member.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "smembers", Arity: 2, ACL: "set", Summary: "Reads a whole set.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Op: opElements,
			list: &listReader{"scard", readMembers}, Lookup: LookUpElements},
		{Name: "smismember", Arity: -3, ACL: "set", Summary: "Checks which of some members a set has.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "smove", Arity: 4, ACL: "set", Summary: "Takes a member out of one set, and puts it into another.",
			Flags: Write | Fast, Keys: twoKeys, KeyFlags: "RW access delete, RW insert", Sources: NoSources, Claim: ClaimRemoval, Run: runMoveMember},
		{Name: "spop", Arity: -2, ACL: "set", Summary: "Takes random members out of a set.",
			Flags: Write | Fast | TakesCount | plainAnswer, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval,
			Tips: "nondeterministic_output", Op: opElements},
		{Name: "srandmember", Arity: -2, ACL: "set", Summary: "Picks members of a set at random.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opElements, check: checkRandom,
			Lookup: LookUpElements},
		{Name: "srem", Arity: -3, ACL: "set", Summary: "Takes given members out of a set.",
			Flags: Write | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "sscan", Arity: -3, ACL: "set", Summary: "Reads a set step by step, with a cursor.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opScan, Lookup: LookUpOperation},
		{Name: "sunion", Arity: -2, ACL: "set", Summary: "Lists the members of several sets, each once.",
			Flags: ReadOnly | MayBeLong, Keys: AllKeys, KeyFlags: "RO access", Tips: "nondeterministic_output_order", Run: runSets},
		{Name: "sunionstore", Arity: -3, ACL: "set", Summary: "Stores the result of SUNION.",
			Flags: Write | DenyOOM | MayBeLong, Keys: AllKeys, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize, Run: runSets},
	}
}

// runMoveMember is SMOVE.
func runMoveMember(t *Tx, q Request, r *wire.Reply) error {
	found, err := t.Typed(q.Args[0], "set")
	if found && err == nil {
		_, err = t.Typed(q.Args[1], "set")
	}
	if !found || err != nil {
		r.Flag(false)
		return err
	}
	member := slices.Clone(q.Args[2:3])
	res := t.run(op.Elements{Key: q.Args[0], Name: []byte("sismember"), Args: member})
	if r.Flag(res.Number == 1); res.Number != 1 || string(q.Args[0]) == string(q.Args[1]) {
		return wire.ResultError(res)
	}
	for _, o := range []op.Element{{Key: q.Args[0], Name: []byte("srem"), Args: member}, {Key: q.Args[1], Name: []byte("sadd"), Args: member, Seed: rand.Uint64()}} {
		if res := t.Change(o); res.Err != nil {
			return wire.ResultError(res)
		}
	}
	return nil
}

func runSets(t *Tx, q Request, r *wire.Reply) error {
	x := combination{kind: q.kindOf(), keys: q.Args, aggregate: leastScore}
	stores := strings.HasSuffix(q.Name, "store")
	if stores {
		x.keys = q.Args[1:]
	} else {
		handled, err := x.replyLongCombination(t, r)
		if handled {
			return err
		}
	}
	reader := newSetReader(t)
	defer reader.release()
	found, err := x.in(reader, false)
	if err != nil {
		return err
	}
	if err := reader.hold(storedMemberCost * len(found)); err != nil {
		return err
	}
	members := make([][]byte, len(found))
	for i, e := range found {
		members[i] = e.member
	}
	collection.SortIntegers(members)
	if stores {
		return t.replace(q.Args[0], q.Name, "sadd", members, len(members), r)
	}
	r.Set(len(members))
	appendMembers(r, members)
	return nil
}

func runSetCard(t *Tx, q Request, r *wire.Reply) error {
	n, ok := number.ParseInteger(q.Args[0])
	switch {
	case !ok || n < 1:
		return errNumKeys
	case n > int64(len(q.Args)-1):
		return wire.Error("ERR Number of keys can't be greater than number of args")
	}
	x := combination{kind: "inter", keys: q.Args[1 : 1+n], aggregate: leastScore}
	if err := x.options(q, q.Args[1+n:]); err != nil {
		return err
	}
	return x.count(t, false, r)
}
