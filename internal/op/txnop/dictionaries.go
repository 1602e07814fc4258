package txnop

import "github.com/ringraft/ringraft/internal/op"

// CheckDictionaries refuses a write that needs a dictionary which the group lacks. A restore or a new leader can overtake a write like that.
// Nothing has happened then, and the leader compresses the next try anew.
func CheckDictionaries(s op.State, o op.Op) *op.Error {
	if !lacksDictionary(s, o) {
		return nil
	}
	return op.Unavailable("the dictionary of a compressed value was replaced meanwhile")
}

// lacksDictionary leaves the parts of transactions to [Txn.open], because a repeat must get the first answer.
func lacksDictionary(s op.State, o op.Op) bool {
	switch o := o.(type) {
	case Series:
		return anyLacksDictionary(s, o.Ops)
	case Txn:
		return anyLacksDictionary(s, o.Then) || anyLacksDictionary(s, o.Else)
	case Once:
		return lacksDictionary(s, o.Txn)
	case Fenced:
		return lacksDictionary(s, o.Op)
	}
	return op.ValueLacksDictionary(s, o)
}

func anyLacksDictionary(s op.State, ops []op.Op) bool {
	for _, o := range ops {
		if lacksDictionary(s, o) {
			return true
		}
	}
	return false
}
