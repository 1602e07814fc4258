package group

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// NotLeaderError returns the error for a caller that should ask the leader. It names the leader, or says
// why there is none.
func (g *Group) NotLeaderError() *op.Error {
	leader := g.Raft.Leader()
	why := "this node does not lead the key's group"
	switch {
	case leader == g.Self || leader != g.ServingLeader():
		return op.Unavailable("the leader of group %d is taking over", g.ID)
	case leader == "":
		if err := g.Majorities.Refusal(g.ID); err != nil {
			return err
		}
		why = g.Health.Trouble(g.ID)
	}
	return g.WrongNodeError(leader, why)
}

// WrongNodeError returns the error for a caller that should ask another node.
func (g *Group) WrongNodeError(node, why string) *op.Error {
	return &op.Error{Kind: op.KindWrongNode, Node: node, Epoch: g.Map().Epoch, Message: why}
}

// writeError is the outcome of a write if its entry failed with err. If another node leads, the error
// names it.
func (g *Group) writeError(err error) *op.Error {
	if !consensus.Refused(err) {
		return batch.Failure(err)
	}
	if e := g.NotLeaderError(); e.Next() == op.AskElsewhere {
		return e
	}
	return op.Unavailable("group %d takes no entry now: %v", g.ID, err)
}
