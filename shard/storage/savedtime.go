package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"

	"github.com/cespare/xxhash/v2"
)

// timeFile has a time and its xxhash64, both big-endian.
const (
	timeFile  = "cluster-time"
	timeBytes = 8
)

// SaveTime saves the cluster time, in ms since the Unix epoch. The next start does not begin before it.
func (d *Dir) SaveTime(ms int64) error {
	sealed := binary.BigEndian.AppendUint64(nil, uint64(ms))
	sealed = binary.BigEndian.AppendUint64(sealed, xxhash.Sum64(sealed))
	if err := writeAtomic(filepath.Join(d.path, timeFile), sealed); err != nil {
		return fmt.Errorf("save the cluster time: %w", err)
	}
	return nil
}

// SavedTime returns what SaveTime has saved. It returns 0 if the file is missing or damaged, since a node can do without it.
func (d *Dir) SavedTime() int64 {
	sealed, err := readBounded(filepath.Join(d.path, timeFile), timeBytes+checksumBytes)
	if err != nil || len(sealed) != timeBytes+checksumBytes || binary.BigEndian.Uint64(sealed[timeBytes:]) != xxhash.Sum64(sealed[:timeBytes]) {
		return 0
	}
	return int64(binary.BigEndian.Uint64(sealed))
}

// SaveTime is as for [Dir].
func (m *Memory) SaveTime(ms int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.savedTime = ms
	return nil
}

// SavedTime is as for [Dir].
func (m *Memory) SavedTime() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.savedTime
}
