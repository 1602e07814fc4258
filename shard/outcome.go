package shard

import (
	"errors"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/batch"
)

// This file translates errors of package consensus into outcomes of operations.

// failure is the outcome of a write if its entry failed with err. If another node leads, the error
// names it.
func (g *group) failure(err error) *op.Error {
	if !consensus.Refused(err) {
		return batch.Failure(err)
	}
	if e := g.elsewhere(); e.Next() == op.AskElsewhere {
		return e
	}
	return op.Unavailable("group %d takes no entry now: %v", g.id, err)
}

// unread is the outcome of a read that got no read index.
func (r *replicaReader) unread(err error) *op.Error {
	if errors.Is(err, consensus.ErrNotLeader) {
		return r.group.elsewhere()
	}
	return op.Unavailable("%v", err)
}
