package shard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file keeps a node's cluster map. Maps come from the data directory, from the meta group's log, and from other nodes.
//
//   - The epoch never goes back.
//   - Users and revoked certificates take effect before requests see the map that has them.
//
// See docs/decisions/0046-members.md.

// clusterView is the newest cluster map that a node knows, and the users that follow from it.
type clusterView struct {
	cfg   *Config
	ctx   context.Context // ends with the node
	peers *peerClient

	joined       uint64            // the epoch at which this node has joined, or 0; fixed before the meta group is opened
	loadedOffset int64             // the wall offset of the map in the data directory, in ms; fixed by load
	users        *access.Directory // follows current
	news         tasks.Signal      // the map has changed
	outdated     tasks.Signal      // somebody may have a newer map
	saved        atomic.Bool       // the data directory has been given a map

	updating sync.Mutex                    // held while current changes: maps come from the log and from learn
	current  atomic.Pointer[placement.Map] // never nil
}

// Users returns the directory of the cluster's users. It follows the cluster map.
func (n *Node) Users() *access.Directory { return n.cluster.users }

// load reads the last known cluster map. With it, the node finds other nodes and starts its
// replicas before the meta group has a leader.
func (v *clusterView) load() error {
	b, err := v.cfg.Store.LoadMap()
	if err != nil || b == nil {
		return err
	}
	m, err := meta.DecodeMap(b)
	if err != nil {
		return fmt.Errorf("the file cluster-map in the data directory is %w: %w; on a single node, delete it, and start with the original flags", storage.ErrDamaged, err)
	}
	v.current.Store(&m)
	v.loadedOffset = m.WallOffset
	if m.Epoch > 0 {
		v.saved.Store(true)
		v.applyAccess(m)
	}
	return v.cfg.checkFeatures(m)
}

// update stores a new map. The meta group's Apply calls it, so it must not block.
func (v *clusterView) update(m placement.Map) {
	v.updating.Lock()
	defer v.updating.Unlock()
	if m.Epoch <= v.current.Load().Epoch {
		return
	}
	v.applyAccess(m)
	v.current.Store(&m)
	v.news.Send()
}

// applyAccess follows the cluster map in who is trusted, and which keys are pinned.
func (v *clusterView) applyAccess(m placement.Map) {
	if len(m.Users) == 0 {
		m.Users = v.cfg.Users
	}
	if m.Epoch >= v.joined { // a node that joins gets all older maps, and the first ones let anybody in
		v.users.Set(m.Users)
	}
	v.cfg.Revoke(m.Revoked)
	v.cfg.Pin(m.Pinned)
}

// knownMap returns the cluster map or, if there is none yet, a map that has only the members.
func (v *clusterView) knownMap() placement.Map {
	m := *v.current.Load()
	if m.Epoch == 0 {
		for _, id := range slices.Sorted(maps.Keys(v.cfg.Store.Identity().Members)) {
			m.Nodes = append(m.Nodes, placement.Node{ID: id})
		}
	}
	return m
}

// A node that was away may not know the node that leads the meta group now. Then it refuses that node, and does not get
// the map from it. So it asks the nodes that it knows. So does a new node, which does not know those that have joined after it.

// learnPause is the time between two rounds of questions, at least.
const learnPause = 300 * time.Millisecond

// learn gets a newer map from other nodes when there may be one.
func (v *clusterView) learn() {
	for {
		select {
		case <-v.ctx.Done():
			return
		case <-v.outdated:
		}
		for _, node := range v.knownMap().Nodes {
			if !v.worthAsking(node.ID) {
				continue
			}
			var newer []byte
			if err := v.peers.ask(v.ctx, node.ID, callMap, v.current.Load().Epoch, &newer); err != nil || len(newer) == 0 {
				continue
			}
			if m, err := meta.DecodeMap(newer); err == nil {
				v.update(m)
			}
		}
		if !tasks.Pause(v.ctx, learnPause) {
			return
		}
	}
}

// worthAsking reports whether a node may answer learn. Before its first map, this node may have dialled nobody.
func (v *clusterView) worthAsking(node string) bool {
	return node != v.cfg.ID && (v.peers.Reachable(node) || v.current.Load().Epoch == 0)
}

// newerMap returns the map for a node that has one of an epoch, or nothing if this node has no newer one.
func (v *clusterView) newerMap(epoch uint64) []byte {
	if m := *v.current.Load(); m.Epoch > epoch {
		return op.EncodeDetail(m)
	}
	return nil
}
