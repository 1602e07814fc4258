package metagroup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/storage"
)

// Store is the data directory, see shard.Store.
type Store interface {
	Identity() storage.Identity
	LoadMap() ([]byte, error)
}

// ViewConfig has the dependencies of [NewView].
type ViewConfig struct {
	Self  string
	Store Store
	Peers *peercall.Client

	// See shard.Config.
	Users  []access.Account
	Revoke func([]placement.Certificate)
	Pin    func([][]byte)
}

// View is the newest cluster map that a node knows, and the users that follow from it.
type View struct {
	cfg ViewConfig

	Joined       uint64            // the epoch at which this node has joined, or 0; fixed before the meta group is opened
	LoadedOffset int64             // the wall offset of the map in the data directory, in ms; fixed before the node starts
	Users        *access.Directory // never older than the map
	Changed      tasks.Signal      // the map has changed; the node is the only receiver
	Outdated     tasks.Signal      // another node may have a newer map
	HasSaved     atomic.Bool       // the data directory has been given a map

	updating sync.Mutex                    // held while newest changes: maps come from the log and from other nodes
	newest   atomic.Pointer[placement.Map] // never nil
}

// NewView returns a view with an empty map.
func NewView(c ViewConfig) *View {
	v := &View{cfg: c, Joined: c.Store.Identity().Joined, Users: access.NewDirectory(), Changed: tasks.NewSignal(), Outdated: tasks.NewSignal()}
	v.newest.Store(new(placement.Map))
	return v
}

// Map returns the newest map, which the caller must not change. Its epoch is 0 if there is none yet.
func (v *View) Map() *placement.Map { return v.newest.Load() }

// Load reads the last known cluster map. With it, the node finds other nodes and starts its
// replicas before the meta group has a leader.
func (v *View) Load() error {
	b, err := v.cfg.Store.LoadMap()
	if err != nil || b == nil {
		return err
	}
	m, err := meta.DecodeMap(b)
	if err != nil {
		return fmt.Errorf("the file cluster-map in the data directory is %w: %w; on a single node, delete it, and start with the original flags", storage.ErrDamaged, err)
	}
	v.newest.Store(&m)
	v.LoadedOffset = m.WallOffset
	if m.Epoch > 0 {
		v.HasSaved.Store(true)
		v.applyAccess(m)
	}
	return nil
}

// Update stores a new map. The meta group's Apply calls it, so it must not block.
func (v *View) Update(m placement.Map) {
	v.updating.Lock()
	defer v.updating.Unlock()
	if m.Epoch <= v.Map().Epoch {
		return
	}
	v.applyAccess(m)
	v.newest.Store(&m)
	v.Changed.Send()
}

// applyAccess follows the cluster map in who is trusted, and which keys are pinned.
func (v *View) applyAccess(m placement.Map) {
	if len(m.Users) == 0 {
		m.Users = v.cfg.Users
	}
	if m.Epoch >= v.Joined { // a node that joins gets all older maps, and the first ones let anybody in
		v.Users.Set(m.Users)
	}
	v.Users.LoosenPatterns(!compat.At(m.FeatureLevel).SafeDefaults)
	v.cfg.Revoke(m.Revoked)
	v.cfg.Pin(m.Pinned)
}

// KnownMap returns the cluster map or, if there is none yet, a map that has only the members.
func (v *View) KnownMap() placement.Map {
	m := *v.Map()
	if m.Epoch == 0 {
		for _, id := range slices.Sorted(maps.Keys(v.cfg.Store.Identity().Members)) {
			m.Nodes = append(m.Nodes, placement.Node{ID: id})
		}
	}
	return m
}

// A node that was away may not know the node that leads the meta group now. Then it refuses that node, and does not get
// the map from it. So it asks the nodes that it knows. So does a new node, which does not know those that have joined after it.

// FetchPause is the time between two rounds of FetchNewer, at least.
const FetchPause = 300 * time.Millisecond

// FetchNewer gets a newer map from other nodes when there may be one.
func (v *View) FetchNewer(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-v.Outdated:
		}
		v.FetchOnce(ctx)
		if !tasks.Pause(ctx, FetchPause) {
			return
		}
	}
}

// FetchOnce asks each reachable node for a newer map.
func (v *View) FetchOnce(ctx context.Context) {
	for _, node := range v.KnownMap().Nodes {
		if !v.worthAsking(node.ID) {
			continue
		}
		var newer []byte
		if err := v.cfg.Peers.Ask(ctx, node.ID, peercall.Map, v.Map().Epoch, &newer); err != nil || len(newer) == 0 {
			continue
		}
		if m, err := meta.DecodeMap(newer); err == nil {
			v.Update(m)
		}
	}
}

// worthAsking reports whether a node may answer FetchNewer. Before its first map, this node may have dialled nobody.
func (v *View) worthAsking(node string) bool {
	return node != v.cfg.Self && (v.cfg.Peers.Reachable(node) || v.Map().Epoch == 0)
}

// NewerMap returns the map for a node that has one of an epoch, or nothing if this node has no newer one.
func (v *View) NewerMap(epoch uint64) []byte {
	if m := *v.Map(); m.Epoch > epoch {
		return op.EncodeDetail(m)
	}
	return nil
}
