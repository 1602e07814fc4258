package command

import (
	"slices"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/op"
)

func hashCommands() []Spec {
	return withElements(collection.Hash, []Spec{
		{Name: "hmset", Event: "hset"},
		{Name: "hsetnx", Event: "hset"},
		{Name: "hexpire", Notify: notifyFieldEnds},
		{Name: "hpexpire", Notify: notifyFieldEnds},
		{Name: "hexpireat", Notify: notifyFieldEnds},
		{Name: "hpexpireat", Notify: notifyFieldEnds},
		{Name: "hrandfield", Op: checked(checkRandom)},
		{Name: "hscan", Arity: -3, Op: opScan},
	}, "hmget", "hgetall", "hkeys", "hvals")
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
