package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// This file moves damaged files out of the way, once the cluster has a sound majority without them. The folder damaged has the last such
// copy of the node and of each group. See docs/decisions/0109-rejoin.md.

const (
	damagedDir = "damaged"
	// spareFactor is how many times their size must be free for damaged files to stay: a new replica needs two snapshots and a log.
	spareFactor = 3
)

// memberFiles are the files of one incarnation. The identity is moved first, so that a crash leaves a directory that counts as damaged.
func memberFiles() []string {
	return []string{identityFile, unsyncedFile, copiesDir, logDir, mapFile, groupsDir}
}

// Disown gives a damaged node a new identity without a cluster. No file changes before Join, which sets the old ones aside. No replica
// may be open.
func (n *node) Disown(damage error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.damage != nil {
		return
	}
	kind := n.cfg.Log
	if n.identity.Log.known() {
		kind = n.identity.Log
	}
	n.damage = damage
	n.identity = newIdentity(n.cfg.Node, kind)
}

// Damage returns why the node has disowned its files, or nil.
func (n *node) Damage() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.damage
}

// Join is Form for a node that joins a cluster at an epoch. After Disown, it first sets the old files aside.
func (d *Dir) Join(cluster string, members map[string]string, epoch uint64) error {
	if d.Damage() == nil {
		return d.node.Join(cluster, members, epoch)
	}
	if err := d.setAllAside(); err != nil {
		return fmt.Errorf("set the damaged files of %s aside: %w", d.path, err)
	}
	if err := d.node.Join(cluster, members, epoch); err != nil {
		return err
	}
	return d.ReadLogs(context.Background()) // they are empty
}

func (d *Dir) setAllAside() error {
	target := filepath.Join(d.path, damagedDir, "node")
	stored, _ := d.Stored() // the folder may be what is missing
	if slices.ContainsFunc(stored, d.inConflict) {
		target = filepath.Join(d.path, lostWritesDir, "node-"+d.Identity().Incarnation)
		d.exportAll(stored)
	}
	if d.logs != nil {
		_ = d.logs.Close() // nothing depends on its content any more
		d.logs = nil
	}
	staged := filepath.Join(d.path, damagedDir+tmpEnd) // after a crash, the next start adds the rest
	if err := mkdirSynced(staged); err != nil {
		return err
	}
	for _, name := range memberFiles() {
		if err := moveOver(filepath.Join(d.path, name), filepath.Join(staged, name)); err != nil {
			return err
		}
	}
	if err := moveOver(staged, target); err != nil {
		return err
	}
	d.cfg.Logger.Warn("the node's old files are set aside; check the disk", "file", target)
	return d.trimDamaged()
}

// SetAside is Drop for a replica that is damaged, or in quarantine for a [Conflict]. It keeps the replica's files.
func (d *Dir) SetAside(group, generation uint64) error {
	id := ReplicaID{group, generation}
	files := filepath.Join(d.path, groupsDir, id.String())
	target := filepath.Join(d.path, damagedDir, fmt.Sprint("group-", group))
	if d.inConflict(id) && !absent(files) {
		target = filepath.Join(d.path, lostWritesDir, id.String())
		if err := d.exportEntries(id, files); err != nil {
			return fmt.Errorf("keep the entries of replica %s: %w", id, err)
		}
	}
	if err := moveOver(files, target); err != nil {
		return fmt.Errorf("set replica %s aside: %w", id, err)
	}
	d.cfg.Logger.Warn("the replica's old files are set aside; check the disk", "group", group, "file", target)
	return errors.Join(d.Drop(group, generation), d.trimDamaged())
}

// moveOver replaces a file or folder by another one, if that exists.
func moveOver(from, to string) error {
	if absent(from) {
		return nil
	}
	if err := errors.Join(os.RemoveAll(to), mkdirSynced(filepath.Dir(to))); err != nil {
		return err
	}
	if err := renameSynced(from, to); err != nil {
		return err
	}
	return syncDir(filepath.Dir(from))
}

// trimDamaged deletes the damaged files if the new replicas may need their space.
func (d *Dir) trimDamaged() error {
	dir := filepath.Join(d.path, damagedDir)
	free, known := d.Free()
	if !known || absent(dir) || free-d.cfg.MinFree >= spareFactor*treeSize(dir) {
		return nil
	}
	d.cfg.Logger.Warn("the damaged files are deleted: the disk has no room for them", "file", dir)
	return os.RemoveAll(dir)
}

// treeSize returns the bytes of the readable files in a folder.
func treeSize(dir string) (bytes int64) {
	_ = filepath.Walk(dir, func(_ string, stat fs.FileInfo, err error) error {
		if err == nil {
			bytes += stat.Size()
		}
		return nil
	})
	return bytes
}

// Join is as for [Dir]. After Disown, it deletes the old content.
func (m *Memory) Join(cluster string, members map[string]string, epoch uint64) error {
	m.mu.Lock()
	if m.damage != nil {
		m.lostWrites = m.lostWrites || m.quarantine[0] == Conflict
		m.clusterMap = nil
		clear(m.content)
		clear(m.born)
		clear(m.quarantine)
		clear(m.copies)
	}
	m.mu.Unlock()
	return m.node.Join(cluster, members, epoch)
}

// SetAside is as for [Dir], but keeps no content.
func (m *Memory) SetAside(group, generation uint64) error {
	m.mu.Lock()
	m.lostWrites = m.lostWrites || m.quarantine[group] == Conflict
	m.mu.Unlock()
	return m.Drop(group, generation)
}
