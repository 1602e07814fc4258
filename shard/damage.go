package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file decides at the start whether a node can trust its data directory. If not, the node disowns the directory, and joins as an
// empty node does. Damage within one data group only puts that replica in quarantine. See docs/decisions/0109-rejoin.md.

// repairableStore is a Store that can set damaged files aside, see storage.Dir. With other stores, damage ends the node.
type repairableStore interface {
	Disown(damage error)
	Damage() error
	SetAside(group, generation uint64) error
	HasLostWrites() bool
}

// damageOf returns why a store is disowned, or nil.
func damageOf(store Store) error {
	if repairable, ok := store.(repairableStore); ok {
		return repairable.Damage()
	}
	return nil
}

func damagedDirectory(format string, args ...any) error {
	return fmt.Errorf("the data directory is %w: %s", storage.ErrDamaged, fmt.Sprintf(format, args...))
}

// disown gives up the node's identity if err is damage, and other nodes may have the data. Otherwise it returns err.
func (ms *membership) disown(err error) error {
	store, repairable := ms.cfg.Store.(repairableStore)
	if !repairable || !errors.Is(err, storage.ErrDamaged) || len(ms.contacts()) == 0 {
		return err
	}
	ms.log.Error("the node cannot use its data; it rejoins empty once its groups have a sound majority without it", "err", err)
	ms.rejoining.Store(true)
	store.Disown(err)
	return nil
}

// checkDirectory compares the identity, the saved map and the replicas with each other. The identity has no checksum.
func (ms *membership) checkDirectory() error {
	if err := damageOf(ms.cfg.Store); err != nil {
		return err
	}
	id := ms.cfg.Store.Identity()
	saved := ms.current()
	stored, _ := ms.cfg.Store.Stored() // a new directory has no folder for them
	if saved.Epoch == 0 {
		hasData := slices.ContainsFunc(stored, func(r storage.ReplicaID) bool { return r.Group != meta.Group })
		if hasData && len(ms.contacts()) > 0 { // the old maps in the log would bring back replicas that have moved away
			return damagedDirectory("cluster-map is missing")
		}
		return nil
	}
	if saved.Cluster != id.Cluster {
		return damagedDirectory("identity.json names cluster %q, and cluster-map %q", id.Cluster, saved.Cluster)
	}
	if own := (storage.ReplicaID{Group: meta.Group, Generation: max(id.Joined, metaGeneration)}); !slices.Contains(stored, own) {
		return damagedDirectory("replica %s is missing", own)
	}
	if reason, out := ms.cfg.Store.Quarantined(meta.Group); out {
		return damagedDirectory("the meta group: %s", reason)
	}
	return nil
}

// askWitnesses returns what the running neighbours have seen of this node's replicas. It returns an error if the cluster knows the node
// with a later data directory.
func (ms *membership) askWitnesses(ctx context.Context) ([]witness.Progress, error) {
	saved := *ms.current()
	if saved.Epoch == 0 {
		return nil, nil
	}
	neighbours := health.Neighbours(ms.cfg.ID, saved)
	answers := make([][]witness.Progress, len(neighbours))
	inParallel(neighbours, func(i int, node string) {
		if node != ms.cfg.ID {
			_ = ms.peers.ask(ctx, node, callWitness, struct{}{}, &answers[i]) // the node must be able to start alone
		}
	})
	refusals := 0
	for _, node := range saved.Voters() {
		if strings.Contains(ms.peers.Refusal(node), otherDirectory) {
			refusals++
		}
	}
	if refusals > len(saved.Voters())/2 {
		return nil, damagedDirectory("it is an old copy: the cluster knows %s with a later one", ms.cfg.ID)
	}
	return slices.Concat(answers...), nil
}

// failOnConflict ends a node whose meta leader lacks committed entries, since its cluster map is not the cluster's. The next start rejoins.
func (ms *membership) failOnConflict() {
	err := ms.cfg.Store.Quarantine(meta.Group, storage.Conflict)
	ms.fail(errors.Join(fmt.Errorf("the meta group: %s; start this node again, and it rejoins", storage.Conflict), err))
}

// termStarts calls consensus.Host.TermStarts of another node. Release 1.2.0 does not know the call.
func (c *peerClient) termStarts(ctx context.Context, node string, group uint64) (starts []witness.Entry) {
	_ = c.ask(ctx, node, callTermStarts, group, &starts)
	return starts
}
