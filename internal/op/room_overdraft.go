package op

import "github.com/ringraft/ringraft/internal/data/collection"

// Clients must be able to empty a full group. That takes writes which add a little first: XREADGROUP notes what it delivers, and a
// job's script logs an event. With the switch Routine, such writes may exceed the group's limit and its quotas. They are
// those that Redis allows at maxmemory. See docs/decisions/0095-eviction-rules.md.

// Overdraft says how far a write may exceed the limits.
type Overdraft uint8

const (
	// NoOverdraft is for writes that add data.
	NoOverdraft Overdraft = iota
	// SmallOverdraft is for scripts that add data after they have begun with another write.
	SmallOverdraft
	// FullOverdraft is for writes that only remove, move or mark existing data. They are never refused for lack of room.
	FullOverdraft
)

// OverdraftOf returns the overdraft of an operation.
func OverdraftOf(o Op) Overdraft {
	switch o := o.(type) {
	case Set:
		kind := KindOf(o.Key)
		return fullIf(kind == FunctionKind || kind == WatchKind && o.Rationed) // both have a limit of their own
	case Element:
		return fullIf(addsNoElements(o.Name))
	case Replace:
		return fullIf(o.removes())
	case Delete, Expire, Pop, Requeue, Get, GetRange, Stat, Elements:
		return FullOverdraft
	case Txn:
		return overdraftOfAll(o.Compares, o.Then, o.Else)
	case Prepare:
		return overdraftOfAll(o.Compares, o.Ops)
	case Decide:
		return overdraftOfAll(o.Compares, o.Ops)
	case Fenced:
		return OverdraftOf(o.Op)
	}
	return NoOverdraft
}

func fullIf(condition bool) Overdraft {
	if condition {
		return FullOverdraft
	}
	return NoOverdraft
}

func addsNoElements(name []byte) bool {
	switch string(name) {
	case "xreadgroup", "xclaim", "xautoclaim", "xgroup|setid", "hexpire", "hpexpire", "hexpireat", "hpexpireat", "hpersist", "hash|end":
		return true
	}
	verb := collection.Find(name)
	return verb != nil && verb.OnlyRemoves()
}

// overdraftOfAll returns the overdraft of a transaction. Unless its operations tell, only the node that has run its commands knows.
func overdraftOfAll(compares []Compare, branches ...[]Op) Overdraft {
	for _, branch := range branches {
		for _, o := range branch {
			if OverdraftOf(o) != FullOverdraft {
				return ticketOf(compares).Overdraft
			}
		}
	}
	return FullOverdraft
}

// applyOverdrawn is [ApplyWrite] for a write with an overdraft.
func applyOverdrawn(s State, o Write, overdraft Overdraft) Result {
	state, overdraws := s.(Group)
	if !overdraws || !s.Switches().Routine {
		return applyWithinQuotas(s, o)
	}
	outer := state.SetOverdraft(overdraft)
	defer state.SetOverdraft(outer)
	if q, isRuled := ruled(s); overdraft == SmallOverdraft && !isRuled && !s.Fits(0) { // under rules, the rehearsal looks at this
		txn, _ := txnOf(o)
		if netGrowth(s, q, txn.Then) < 0 {
			state.SetOverdraft(FullOverdraft)
		}
	}
	return applyWithinQuotas(s, o)
}

// refits reports whether a write may bring back keys that have filled the group before. Then its own session must not take their room.
// A Finish does not tell what it stores.
func refits(o Write) bool {
	var ops []Op
	switch o := o.(type) {
	case Replace, Finish:
		return true
	case Txn:
		ops = o.Then
	case Prepare:
		ops = o.Ops
	case Decide:
		ops = o.Ops
	}
	return len(ops) > 0 && ops[0].Code() == CodeReplace
}
