package metagroup

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// A node's map can be old after a restart, and without a leader. This file finds out when it is current again.

// latestEpoch returns an epoch that has all changes that were acknowledged before the call, or 0 if no leader confirms one.
func (m *Replica) latestEpoch(ctx context.Context) (epoch uint64) {
	leader := m.Raft.Leader()
	known := m.Map()
	if leader == "" || known.Epoch == 0 {
		return 0
	}
	// A leader answers the first call only after a read index.
	var confirmed placement.Group
	if err := m.Peers.AskAny(ctx, leader, peercall.GroupEntry, known.Groups[0].ID, &confirmed); err != nil || confirmed.ID == 0 {
		return 0
	}
	var encoded []byte
	if err := m.Peers.AskAny(ctx, leader, peercall.Map, known.Epoch, &encoded); err != nil {
		return 0
	}
	if len(encoded) == 0 {
		return known.Epoch
	}
	newer, err := meta.DecodeMap(encoded)
	if err != nil {
		return 0
	}
	m.OnChange(newer)
	return newer.Epoch
}

// awaitLatestEpoch repeats latestEpoch until that succeeds, or ctx ends. The node's map then has at least that epoch.
func (m *Replica) awaitLatestEpoch(ctx context.Context) (uint64, error) {
	for try := 0; ; try++ {
		leader := m.Raft.LeaderContext()
		if epoch := m.latestEpoch(ctx); epoch != 0 {
			return epoch, nil
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-leader.Done():
			try = 0
		case <-time.After(min(time.Duration(try+1)*timing.PollPause, timing.Tick)):
		}
	}
}

// Latest waits until this replica has all maps that were acknowledged before the call. It fails only if ctx ends.
func (m *Replica) Latest(ctx context.Context) (replaced.Cluster, error) {
	epoch, err := m.awaitLatestEpoch(ctx)
	for try := 0; err == nil && m.State.Cluster().Map.Epoch < epoch; try++ {
		err = timing.Retries.Pause(ctx, try)
	}
	return m.State.Cluster(), err
}

// ConfirmUsers tells a directory whether its users are current, until ctx ends.
func (m *Replica) ConfirmUsers(ctx context.Context, users *access.Directory) {
	for {
		leader := m.Raft.LeaderContext()
		if _, err := m.awaitLatestEpoch(ctx); err != nil {
			return
		}
		if leader.Err() == nil { // otherwise the next round confirms them, with the new leader
			users.MarkCurrent()
		}
		select {
		case <-ctx.Done():
			return
		case <-leader.Done():
			users.MarkStale(ctx, 0)
		}
	}
}
