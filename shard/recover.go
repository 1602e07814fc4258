package shard

import (
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
)

// A group that has lost the majority of its replicas for good can go on from one that is left. Writes that only the others had
// are lost. So this never happens by itself. See docs/decisions/0047-backups.md.

// Recovery is what becomes of a cluster whose meta group has lost its majority.
type Recovery struct {
	Map     placement.Map // the next one
	Revived []Revived     // groups that go on from the replicas here
	Lost    []uint64      // groups that none of the survivors has
	Witness bool          // the node was one, and must have the records in memory from now on
}

// Revived is a group that goes on from one replica.
type Revived struct {
	Group uint64
	Until time.Time // of its last entry there
}

// Recover lets a cluster go on from the data of a node that does not run, and of the other survivors. Nothing changes until
// commit is called. The node must be the first to start.
func Recover(store Store, node string, survivors []string) (r Recovery, commit func() error, err error) {
	id := store.Identity()
	if id.Cluster == "" {
		return r, nil, op.Invalid("data", "is of no cluster yet")
	}
	state := meta.NewState(func(placement.Map) {})
	generation := max(id.Joined, meta.FirstGeneration)
	last, err := consensus.Revive(store, meta.Group, generation, consensus.SmallMachine(state))
	if err != nil {
		return r, nil, err
	}
	now := state.Map()
	survivors = slices.Concat([]string{node}, slices.DeleteFunc(slices.Clone(survivors), func(s string) bool { return s == node }))
	for _, s := range survivors {
		if _, known := now.Node(s); !known {
			return r, nil, op.Invalid("others", "%.100q is not in the cluster", s)
		}
	}
	if voting := slices.DeleteFunc(slices.Clone(now.Voters()), func(v string) bool { return !slices.Contains(survivors, v) }); 2*len(voting) > len(now.Voters()) {
		return r, nil, op.Invalid("cluster", "has not lost its majority: start %s, and it recovers by itself", strings.Join(voting, " and "))
	}
	r.Witness = now.Nodes.IsWitness(node)
	var revived []uint64
	r.Map, revived, r.Lost = now.WithSurvivors(survivors)
	if err := r.Map.Check(); err != nil {
		return r, nil, err
	}
	for _, id := range revived {
		g, _ := r.Map.Group(id)
		last, err := hosting.LastEntryOf(store, id, g.Revived.Generation)
		if err != nil {
			return r, nil, err
		}
		r.Revived = append(r.Revived, Revived{id, time.UnixMilli(timeshift.Add(last.Time, r.Map.WallOffset-r.Map.LogOffset))})
	}
	return r, func() error {
		state.Recover(r.Map, time.Now().UnixMilli())
		self := placement.Replica{Node: node, Generation: generation}
		seed := consensus.Seed{Group: meta.Group, Generation: generation, Members: consensus.Members{Voters: []placement.Replica{self}}, Index: last + metagroup.RecoveryGap}
		if err := seed.StoreSmall(store, state); err != nil {
			return err
		}
		return store.SaveMap(op.EncodeDetail(r.Map))
	}, nil
}
