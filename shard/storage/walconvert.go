package storage

// Builds before 1.0.0 could keep a log of the kind wal for each replica. The first start copies these into a shared log. Only the
// identity says which logs count, and it changes in one step. So after a crash the next start either begins again from the old logs,
// or finishes deleting them. See docs/decisions/0016-log.md.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
	"github.com/ringraft/ringraft/shard/storage/internal/wal"
)

// convertWAL replaces logs of the kind wal by a shared log. It does nothing in a directory without them.
func (d *Dir) convertWAL(ctx context.Context) error {
	if !d.Identity().hasWAL() {
		return nil
	}
	replicas, err := d.Stored()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	replicas = slices.DeleteFunc(replicas, func(id ReplicaID) bool { return absent(filepath.Dir(d.walDir(id))) })
	d.cfg.Logger.Info("converting the logs from the kind wal to shared")
	if err := d.copyWALs(ctx, replicas); err != nil {
		return fmt.Errorf("convert the logs from the kind wal: %w", err)
	}
	return d.becomeShared()
}

func (d *Dir) walDir(id ReplicaID) string {
	return filepath.Join(d.path, groupsDir, id.String(), logDir)
}

// copyWALs makes a shared log with the entries of the replicas' logs.
func (d *Dir) copyWALs(ctx context.Context, replicas []ReplicaID) error {
	// An identity that has lost its field "log" means wal, too. Then the shared log is the only one, and must stay.
	if len(replicas) > 0 && !slices.ContainsFunc(replicas, func(id ReplicaID) bool { return !absent(d.walDir(id)) }) {
		return damaged(filepath.Join(d.path, identityFile), errors.New("no replica has a log of that kind"))
	}
	dir := filepath.Join(d.path, logDir)
	if err := errors.Join(os.RemoveAll(dir), mkdirSynced(dir)); err != nil {
		return err
	}
	log, err := sharedlog.Open(ctx, dir, sharedlog.Config{SegmentBytes: d.cfg.segmentBytes, Logger: d.cfg.Logger})
	if err != nil {
		return err
	}
	converter := wal.Converter{OpenBolt: readCheckedBolt, Damaged: damaged}
	for _, id := range replicas {
		err = converter.Copy(ctx, d.walDir(id), log, sharedlog.ID(id))
		if _, quarantined := d.Quarantined(id.Group); quarantined && errors.Is(err, ErrDamaged) {
			err = log.Drop(sharedlog.ID(id)) // the replica never serves again, and must not keep the others from starting
		}
		if err != nil {
			break
		}
	}
	if err = errors.Join(err, log.Close()); err != nil {
		return errors.Join(err, os.RemoveAll(dir)) // it may have filled the disk
	}
	return nil
}

// becomeShared records that the shared log counts.
func (d *Dir) becomeShared() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	id := d.identity
	id.Log = LogShared
	if err := d.save(id); err != nil {
		return err
	}
	d.identity = id
	return nil
}

// sweepWALs deletes the logs that were converted.
func (d *Dir) sweepWALs() error {
	replicas, err := d.Stored()
	for _, id := range replicas {
		err = errors.Join(err, os.RemoveAll(d.walDir(id)))
	}
	return err
}
