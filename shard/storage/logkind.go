package storage

import (
	"context"
	"io"
	"slices"
)

// LogKind is how the logs of a data directory are stored. It cannot change later.
type LogKind string

const (
	// LogShared: all replicas share one log, and its syncs.
	LogShared LogKind = "shared"
	// LogBolt: each replica has a bolt database.
	LogBolt LogKind = "bolt"
	// LogWAL was a kind before 1.0.0. Such logs become LogShared when they are opened, and in a [Config] it means LogShared.
	LogWAL LogKind = "wal"
)

// LogKinds returns the kinds that a new directory can have.
func LogKinds() []LogKind { return []LogKind{LogShared, LogBolt} }

func (k LogKind) known() bool { return slices.Contains(LogKinds(), k) }

// logSet holds the logs of a data directory's replicas.
type logSet interface {
	// create makes the log of a replica, whose directory is in the making.
	create(id ReplicaID, dir string) error
	// open opens it. Something that is missing is an error.
	open(id ReplicaID, dir string) (logStore, io.Closer, error)
	// drop removes what the logs share of a replica, if it is there.
	drop(id ReplicaID) error
	// Close closes what the logs share, after all that were opened.
	Close() error
}

// openLogs opens what the logs of a directory share. It returns nil with an error. For torn and onLoss see [sharedlog.Config].
func openLogs(ctx context.Context, path string, kind LogKind, cfg Config, torn bool, onLoss func()) (logSet, error) {
	if kind == LogBolt {
		return boltLogs{}, nil
	}
	return openSharedLogs(ctx, path, cfg, torn, onLoss)
}
