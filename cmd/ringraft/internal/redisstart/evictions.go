package redisstart

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/server/transfer"
)

// evictedFile is in the data directory if the first load has evicted keys. It has their names.
const evictedFile = "evicted-keys.jsonl"

func (l *loader) evictedPath() string { return filepath.Join(l.cfg.Data, evictedFile) }

func (l *loader) importListingEvictions(ctx context.Context, cluster *migrate.Cluster, evict func(context.Context) error) (migrate.Imported, error) {
	_ = os.Remove(l.evictedPath()) // an unfinished load may have left it
	file, err := transfer.OpenKeyFile(l.evictedPath())
	if err != nil {
		return migrate.Imported{}, err
	}
	cluster.ListEvictionsIn(file)
	counts, err := l.importFiles(ctx, cluster, evict)
	err = errors.Join(err, file.Close())
	if counts.Evicted == nil {
		_ = os.Remove(l.evictedPath()) // it is of no use
	}
	return counts, err
}

func (l *loader) warnOfEvictions(evicted *transfer.Evicted) {
	if evicted == nil {
		return
	}
	l.cfg.Logger.Warn("not all keys fit, so some were evicted; to keep them all, raise maxmemory or the process's memory (RINGRAFT_MEMORY)",
		"keys", evicted.Keys)
	l.cfg.Logger.Warn(evicted.Describe(), "file", l.evictedPath())
}
