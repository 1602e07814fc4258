package op

import (
	"bytes"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/claim"
)

// ClaimOf tells a node what a user's operation will store. It shares no memory with o.
func ClaimOf(o Op, u *access.User) (c claim.Claim) {
	if err := Forbids(o, u); err != nil {
		return claim.Claim{Refusal: err}
	}
	addToClaim(&c, o)
	c.Owner = bytes.Clone(c.Owner)
	return c
}

func addToClaim(c *claim.Claim, o Op) {
	switch o := o.(type) {
	case Fenced:
		c.Conditional = true
		addToClaim(c, o.Op)
	case Txn:
		c.Conditional = c.Conditional || len(o.Compares) > 0
		for _, part := range o.Then {
			addToClaim(c, part)
		}
	case *Set:
		addToClaim(c, *o)
	case Set:
		c.Replace(o.Key, int64(len(o.Value)))
	case Delete:
		c.Replace(o.Key, 0)
	case Emit:
		c.Add(o.Key, claim.Write{Bytes: int64(len(o.Body))})
	case Element:
		if verb := collection.Find(o.Name); verb == nil || verb.OnlyRemoves() {
			return
		}
		for _, arg := range o.Args {
			c.Add(o.Key, claim.Write{Bytes: int64(len(arg))})
		}
	}
}
