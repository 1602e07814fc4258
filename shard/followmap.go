package shard

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/shard/internal/backup"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/storage"
)

// mapFollower saves each new cluster map, and passes it to the parts that act on it. It saves a map before it opens the replicas in it.
type mapFollower struct {
	ctx  context.Context // ends with the node
	cfg  *Config
	log  *slog.Logger
	meta func() *metagroup.Replica
	fail func(error) // ends the node

	cluster    *metagroup.View
	membership *formation.Membership
	hosting    *hosting.Manager
	replicas   *hosting.Table
	roster     *roster.Roster
	verifiers  *login.Exchange
	archiving  *backup.Archive
}

// run opens and closes replicas, as the cluster map says.
func (mf *mapFollower) run() {
	warnOfVolume := sync.OnceFunc(func() {
		mf.log.Warn("the volume is too small for the configured memory, so the cache evicts above this size; enlarge the volume, and restart the node",
			"bytes", mf.cfg.VolumeRoom)
	})
	for {
		select {
		case <-mf.ctx.Done():
			return
		case <-mf.cluster.Changed:
		}
		m := *mf.cluster.Map()
		if m.Epoch == 0 {
			continue
		}
		if err := mf.cfg.checkFeatures(m); err != nil {
			mf.fail(err)
			return
		}
		mf.archiving.NoteMap()
		mf.verifiers.NoteMap()
		mf.replicas.Promote(m)
		mf.hosting.CheckUsageSoon()
		if m.Epoch >= mf.cluster.Joined { // older maps have older addresses
			mf.membership.FollowMap(m)
		}
		if err := mf.saveMap(m); err != nil {
			mf.fail(err)
			return
		}
		if err := mf.cfg.Store.SetDurability(storage.Durability(m.Settings.Durability)); err != nil {
			mf.log.Error("the setting durability has no effect yet; check the disk", "err", err)
		}
		if m.IsTooOld() { // only the meta group runs, and its leader raises the level
			mf.meta().NoteMap()
			continue
		}
		if err := mf.hosting.Follow(m); err != nil {
			mf.fail(err)
			return
		}
		if slices.ContainsFunc(m.SmallVolumes(), func(small placement.Node) bool { return small.ID == mf.cfg.ID }) {
			warnOfVolume()
		}
		mf.meta().NoteMap()
		mf.cfg.ClusterPorts.Follow(&m, mf.cfg.ID)
		mf.roster.NoteMap()
		if hundreds := len(m.Users) / 100; hundreds > 0 {
			tasks.Pause(mf.ctx, time.Duration(hundreds)*pausePerHundredUsers)
		}
	}
}

// pausePerHundredUsers follows the saving of a map, and is some times as long. So a series of changes does not keep a processor busy.
const pausePerHundredUsers = 3 * time.Millisecond

// saveMap returns an error only if the node cannot continue.
func (mf *mapFollower) saveMap(m placement.Map) error {
	isFirst := !mf.cluster.HasSaved.Load()
	if isFirst && mf.cluster.Joined == 0 {
		if err := mf.hosting.CreateFirstFolders(m); err != nil {
			return err
		}
	}
	if err := mf.cfg.Store.SaveMap(op.EncodeDetail(m)); err != nil {
		if risk := mf.hosting.CheckUnsaved(m); risk != nil {
			return fmt.Errorf("%w, but the cluster map cannot be saved; check the disk: %w", risk, err)
		}
		mf.log.Error("the cluster map cannot be saved; check the disk", "epoch", m.Epoch, "err", err)
	}
	if isFirst {
		mf.cluster.HasSaved.Store(true)
		mf.meta().NoteMap()
	}
	return nil
}
