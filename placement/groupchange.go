package placement

import (
	"cmp"
	"fmt"
	"strings"
)

// GroupChange says for people what a change of a group does.
type GroupChange struct {
	Group uint64   `codec:"group,omitempty" json:"group,omitempty"`
	What  string   `codec:"what,omitempty" json:"what,omitempty"` // reader; vote: the old replica stays as a reader; role: To wakes, or From goes cold; "" is a replica
	From  string   `codec:"from,omitempty" json:"from,omitempty"` // the node that loses its replica, or "" if the group gets one more
	To    string   `codec:"to,omitempty" json:"to,omitempty"`
	Nodes []string `codec:"nodes,omitempty" json:"nodes,omitempty"` // of a new group that gets half of the slots; then From and To are ""
	Why   string   `codec:"why,omitempty" json:"why,omitempty"`     // see Change
}

// roleChange is the What of a change of roles.
const roleChange = "role"

// Summary describes a proposal.
func (p Proposal) Summary() GroupChange {
	c := GroupChange{Group: p.Group, To: p.Change.Add.Node, Why: p.Change.Why}
	if p.Change.Drop != nil {
		c.From = p.Change.Drop.Node
	}
	switch {
	case p.Change.Roles != nil:
		c.What = roleChange
	case p.Change.ofReaders():
		c.What = "reader"
	case p.Change.Keep:
		c.What = "vote"
	}
	if p.Change.Child != nil {
		for _, r := range p.Change.Child.Replicas {
			c.Nodes = append(c.Nodes, r.Node)
		}
	}
	return c
}

// String returns a sentence.
func (c GroupChange) String() string {
	what := cmp.Or(c.What, "replica")
	switch {
	case what == roleChange && c.To != "":
		return withReason(fmt.Sprintf("group %d: the replica on %s is loaded into memory", c.Group, c.To), c.Why)
	case what == roleChange:
		return withReason(fmt.Sprintf("group %d: the replica on %s stays only on disk", c.Group, c.From), c.Why)
	case len(c.Nodes) > 0:
		return fmt.Sprintf("splitting group %d onto %s (%s)", c.Group, strings.Join(c.Nodes, ", "), c.Why)
	case c.From == "":
		return fmt.Sprintf("group %d, which %s, gets one on %s", c.Group, c.Why, c.To)
	case c.From == c.To:
		return fmt.Sprintf("group %d: the %s on %s, which %s, is rebuilt", c.Group, what, c.From, c.Why)
	case c.To == "":
		return fmt.Sprintf("group %d: the %s on %s, which %s, is removed", c.Group, what, c.From, c.Why)
	}
	return fmt.Sprintf("group %d: the %s on %s, which %s, moves to %s", c.Group, what, c.From, c.Why, c.To)
}

func withReason(text, why string) string {
	if why == "" {
		return text
	}
	return text + ": " + why
}
