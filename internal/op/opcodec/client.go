package opcodec

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// CheckClient refuses operations that only nodes may send. Every server checks its clients'
// operations with it.
func CheckClient(o op.Op) *op.Error {
	if op.Has(o, op.NodesOnly) {
		return op.Invalid("code", "%s is for nodes only", o.Code())
	}
	return checkNamed(o)
}

// checkNamed refuses keys of attached records, unless an operation makes such a key by itself, from a name: the client has not chosen
// that one. The kind of a key is the same for all hashes.
func checkNamed(o op.Op) *op.Error {
	switch o := o.(type) {
	case txnop.Txn:
		for _, c := range o.Compares {
			if op.KindOf(c.Key) > op.MediaKind {
				return op.CheckClientKey(c.Key)
			}
		}
		return cmp.Or(checkAllNamed(o.Then), checkAllNamed(o.Else))
	case txnop.Once:
		if slices.ContainsFunc(slices.Concat(o.Txn.Then, o.Txn.Else), func(part op.Op) bool { return op.Has(part, op.NodesOnly) }) {
			return op.Invalid("code", "an operation is for nodes only")
		}
	case txnop.Series:
		return checkAllNamed(o.Ops)
	case txnop.Fenced:
		return CheckClient(o.Op)
	case groupop.Adopt: // copies of what nodes have written
		return nil
	case op.Element, op.Elements, op.Delete: // Check lets commands on queues name queues, and no others
		if op.KindOf(o.(op.Keyful).KeyAt(op.XXHash, 0)) == op.QueueKind {
			return nil
		}
	}
	if op.Has(o, op.OwnRecord) {
		return nil
	}
	var few [4][]byte // enough for most operations, without an allocation
	for _, key := range op.XXHash.AppendKeys(few[:0], o) {
		if op.KindOf(key) > op.MediaKind {
			return op.CheckClientKey(key)
		}
	}
	return nil
}

func checkAllNamed(ops []op.Op) *op.Error {
	for _, o := range ops {
		if err := CheckClient(o); err != nil {
			return err
		}
	}
	return nil
}
