package storage

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/ringraft/ringraft/shard/storage/internal/checksum"
)

const checksumBytes = 8

// checkedLogs puts a checksum behind the extensions of every entry and verifies it
// on the way back: bolt has none of its own.
type checkedLogs struct {
	logStore
	path string
}

// GetLog returns ErrDamaged for an entry that is not the one that was stored.
func (l checkedLogs) GetLog(index uint64, entry *raft.Log) error {
	var got raft.Log
	err := l.logStore.GetLog(index, &got)
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return err
	}
	if err != nil || !checksum.Remove(&got) || got.Index != index {
		return damaged(l.path, fmt.Errorf("entry %d is not as it was stored", index))
	}
	*entry = got
	return nil
}

func (l checkedLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l checkedLogs) StoreLogs(entries []*raft.Log) error {
	copies := make([]raft.Log, len(entries)) // Raft sends its own to other replicas
	stored := make([]*raft.Log, len(entries))
	for i, e := range entries {
		copies[i] = *e
		checksum.Append(&copies[i])
		stored[i] = &copies[i]
	}
	return l.logStore.StoreLogs(stored)
}
