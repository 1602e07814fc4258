package opcodec

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// ClaimOf tells a node what a user's operation will store. It shares no memory with o.
func ClaimOf(o op.Op, u *access.User) (c claim.Claim) {
	if err := Forbids(o, u); err != nil {
		return claim.Claim{Refusal: err}
	}
	addToClaim(&c, o)
	c.Owner = bytes.Clone(c.Owner)
	return c
}

func addToClaim(c *claim.Claim, o op.Op) {
	switch o := o.(type) {
	case txnop.Fenced:
		c.Uncertain = true
		addToClaim(c, o.Op)
	case txnop.Txn:
		for _, compare := range o.Compares {
			addCondition(c, compare.Key, compare.Cond)
		}
		for _, part := range o.Then {
			addToClaim(c, part)
		}
	case *op.Set:
		addToClaim(c, *o)
	case op.Set:
		addCondition(c, o.Key, o.Cond)
		c.Replace(o.Key, int64(len(o.Value)))
	case op.Delete:
		c.Replace(o.Key, 0)
	case outboxop.Emit:
		c.Add(o.Key, claim.Write{Bytes: int64(len(o.Body))})
	case op.Element:
		if verb := collection.Find(o.Name); verb == nil || verb.OnlyRemoves() {
			return
		}
		var size int64
		for _, arg := range o.Args {
			size += int64(len(arg))
		}
		c.AddElements(o.Key, string(o.Name), o.Args, size)
	}
}

func addCondition(c *claim.Claim, key []byte, cond op.Cond) {
	switch cond.Kind {
	case op.CondNone:
	case op.CondAbsent, op.CondPresent:
		c.Require(key, cond.Kind == op.CondPresent)
	default:
		c.Uncertain = true
	}
}
