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
	return withElements(collection.Set, []Spec{
		{Name: "spop", Flags: TakesCount},
		{Name: "srandmember", check: checkRandom},
		{Name: "sscan", Arity: -3, Op: opScan},
		{Name: "smove", Arity: 4, Flags: Write | Fast, Keys: twoKeys, Run: runMoveMember, Summary: "Moves a member from one set to another."},
		{Name: "sunion", Arity: -2, Flags: combining, Keys: AllKeys, Run: runSets, Summary: "Returns the union of sets."},
		{Name: "sinter", Arity: -2, Flags: combining, Keys: AllKeys, Run: runSets, Summary: "Returns the intersection of sets."},
		{Name: "sdiff", Arity: -2, Flags: combining, Keys: AllKeys, Run: runSets, Summary: "Returns the difference of sets."},
		{Name: "sunionstore", Arity: -3, Flags: combiningInto, Keys: AllKeys, Run: runSets, Summary: "Stores the union of sets."},
		{Name: "sinterstore", Arity: -3, Flags: combiningInto, Keys: AllKeys, Run: runSets, Summary: "Stores the intersection of sets."},
		{Name: "sdiffstore", Arity: -3, Flags: combiningInto, Keys: AllKeys, Run: runSets, Summary: "Stores the difference of sets."},
		{Name: "sintercard", Arity: -3, Flags: movable, Counted: 1, Run: runSetCard, Summary: "Counts the members of the intersection of sets."},
	})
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
	for rest := q.Args[1+n:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) < 2 || !strings.EqualFold(string(rest[0]), "limit") {
			return wire.ErrSyntax
		}
		if x.limit, ok = number.ParseInteger(rest[1]); !ok || x.limit < 0 {
			return errLimitNegative
		}
	}
	return x.count(t, false, r)
}
