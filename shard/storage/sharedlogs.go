package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
)

// sharedLogs are logs in one for the whole directory.
type sharedLogs struct {
	log *sharedlog.Log
	dir string
}

// openSharedLogs opens the log in a data directory, and creates it if there are no
// groups yet.
func openSharedLogs(ctx context.Context, path string, cfg Config, torn bool, onLoss func()) (logSet, error) {
	dir := filepath.Join(path, logDir)
	if err := makeLogDir(dir, filepath.Join(path, groupsDir)); err != nil {
		return nil, err
	}
	log, err := sharedlog.Open(ctx, dir, sharedlog.Config{SegmentBytes: cfg.segmentBytes, Logger: cfg.Logger, Torn: torn, OnLoss: onLoss})
	if err != nil {
		return nil, asDamage(fmt.Errorf("%s: %w", dir, err))
	}
	l := sharedLogs{log, dir}
	l.sweep(path, cfg.Logger)
	return l, nil
}

func makeLogDir(dir, groups string) error {
	if absent(groups) {
		return mkdirSynced(dir)
	}
	if _, err := os.Stat(dir); err != nil {
		return asDamage(err)
	}
	return nil
}

// sweep drops the logs of replicas whose creation a crash has cut short. They hold
// nothing, so one that cannot be dropped does no harm.
func (l sharedLogs) sweep(path string, log *slog.Logger) {
	for _, view := range l.log.Views() {
		dir := filepath.Join(path, groupsDir, ReplicaID(view).String())
		if !absent(dir) || !absent(dir+bornEnd) {
			continue
		}
		if err := l.log.Drop(view); err != nil {
			log.Warn("log entries of a replica that was never created cannot be deleted; check the disk", "replica", view, "err", err)
		}
	}
}

func (l sharedLogs) create(id ReplicaID, _ string) error { return l.log.Create(sharedlog.ID(id)) }

func (l sharedLogs) open(id ReplicaID, _ string) (logStore, io.Closer, error) {
	view, err := l.log.View(sharedlog.ID(id))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", l.dir, err)
	}
	return sharedView{view, l.dir}, closers{}, nil
}

// sharedView is a replica's part of the log. There is nothing to close about it.
type sharedView struct {
	*sharedlog.View
	dir string
}

// GetLog returns ErrDamaged for an entry that is not as it was stored.
func (v sharedView) GetLog(index uint64, entry *raft.Log) error {
	err := v.View.GetLog(index, entry)
	if errors.Is(err, sharedlog.ErrCorrupt) {
		return damaged(v.dir, err)
	}
	return err
}

func (l sharedLogs) drop(id ReplicaID) error { return l.log.Drop(sharedlog.ID(id)) }

func (l sharedLogs) Close() error { return l.log.Close() }
