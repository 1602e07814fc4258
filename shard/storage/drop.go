package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// goneEnd marks the directory of a replica that is being dropped.
const goneEnd = ".gone"

// Drop deletes all that the node has of a replica, which must be closed. With it ends the quarantine of
// the group. If Drop is interrupted, it can be repeated.
func (d *Dir) Drop(group, generation uint64) error {
	id := ReplicaID{group, generation}
	if err := d.forget(id); err != nil {
		return err
	}
	files := filepath.Join(d.path, groupsDir, id.String())
	err := os.Rename(files, files+goneEnd) // so the files are there completely, or not at all
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = errors.Join(d.logs.drop(id), os.RemoveAll(files+goneEnd), os.RemoveAll(d.bornFile(group, generation)), os.RemoveAll(d.quarantineFile(group)))
	}
	if err != nil {
		return fmt.Errorf("delete replica %s: %w", id, err)
	}
	return syncDir(filepath.Join(d.path, groupsDir))
}

// forget refuses a replica that is open.
func (n *node) forget(id ReplicaID) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r := n.replicas[id]; r != nil && !r.isClosed() {
		return fmt.Errorf("delete replica %s: it is open", id)
	}
	delete(n.replicas, id)
	return nil
}

// Stored returns the replicas of which the node has anything.
func (d *Dir) Stored() ([]ReplicaID, error) {
	entries, err := os.ReadDir(filepath.Join(d.path, groupsDir))
	if err != nil {
		return nil, err
	}
	var ids []ReplicaID
	seen := map[ReplicaID]bool{}
	for _, e := range entries {
		var id ReplicaID
		name := strings.TrimSuffix(strings.TrimSuffix(e.Name(), bornEnd), goneEnd)
		if n, err := fmt.Sscanf(name, "%d.%d", &id.Group, &id.Generation); n == 2 && err == nil && id.String() == name && !seen[id] {
			seen[id] = true
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// Drop is as for [Dir].
func (m *Memory) Drop(group, generation uint64) error {
	id := ReplicaID{group, generation}
	if err := m.forget(id); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.content, id)
	delete(m.born, id)
	delete(m.quarantine, group)
	return nil
}

// Stored is as for [Dir].
func (m *Memory) Stored() (ids []ReplicaID, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.content)), nil
}
