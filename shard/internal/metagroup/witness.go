package metagroup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// A witness is a node with only cold replicas, see package hosting. It has the cluster map in memory like any node, and can win the election of
// the meta group. It then hands over, because it must not be the master, or plan the first map by its own flags.

// CheckWitness returns why this node cannot be a witness in the cluster of a map, or nil.
func CheckWitness(self placement.Node, joined uint64, m *placement.Map) error {
	_, isMember := m.Node(self.ID)
	if !self.Witness || !isMember || m.Epoch < joined {
		return nil
	}
	err := m.CheckWitness(self.ID)
	if refusal, ok := errors.AsType[*placement.FieldError](err); ok {
		return op.Invalid("witness", "%s", refusal.Message)
	}
	return err
}

// yieldAsWitness waits a moment for a voter that has the whole log.
func (m *Replica) yieldAsWitness() error {
	ctx, cancel := context.WithTimeout(m.ctx, consensus.WriteTimeout)
	defer cancel()
	leads, err := m.Raft.AwaitRole(ctx)
	if !leads {
		return err
	}
	voters := slices.Sorted(slices.Values(m.Raft.Voters())) // as the groups of a standalone cluster choose
	holdsRecords := func(ctx context.Context, node string) bool {
		var status clusterop.NodeStatus
		err := m.Peers.Ask(ctx, node, peercall.Status, struct{}{}, &status)
		return err == nil && !status.Witness
	}
	successor := m.Raft.AwaitSuccessor(ctx, voters, holdsRecords)
	if successor == "" {
		return fmt.Errorf("a witness leads the meta group: %w", peercall.ErrNoSuccessor)
	}
	return m.Raft.HandOver(ctx, successor)
}
