package shard

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/storage"
)

// Only the first replicas of a cluster begin to vote with an empty log. A lost one must not pass for a new one. So their folders are
// created before the map that names them is saved. Store.Form does the same for the meta group. See docs/decisions/0109-rejoin.md.

func hasFolder(store replicaStore, group uint64) bool {
	stored, _ := store.Stored() // an unreadable folder counts as a missing one
	return slices.Contains(stored, storage.ReplicaID{Group: group, Generation: meta.FirstGeneration})
}

// createFolder creates the empty files of a group's first replica, unless they exist.
func createFolder(store replicaStore, group uint64) error {
	if hasFolder(store, group) {
		return nil
	}
	files, err := store.OpenReplica(group, meta.FirstGeneration)
	if err != nil {
		return fmt.Errorf("create the replica of group %d: %w", group, err)
	}
	return files.Close()
}

// createFirstFolders must be called before a founder saves its first map.
func (rs *replicaSet) createFirstFolders(m placement.Map) error {
	for group, h := range rs.wanted(m) {
		if h.replicaHere.Generation != meta.FirstGeneration {
			continue
		}
		if err := createFolder(rs.store, group); err != nil {
			return err
		}
	}
	return nil
}

// markIfLost marks a first replica without a folder as one that has run. It is then refused as damaged.
func (rs *replicaSet) markIfLost(group, generation uint64) error {
	if generation != meta.FirstGeneration || rs.store.Born(group, generation) || hasFolder(rs.store, group) {
		return nil
	}
	return rs.store.MarkBorn(group, generation)
}
