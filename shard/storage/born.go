package storage

import "path/filepath"

const bornEnd = ".born"

// Born reports whether MarkBorn was called for a replica. If such a replica has no files, it has
// lost its state and must not vote. If the mark cannot be read, Born reports true.
func (d *Dir) Born(group, generation uint64) bool {
	return !absent(d.bornFile(group, generation))
}

// MarkBorn records that a replica has existed.
func (d *Dir) MarkBorn(group, generation uint64) error {
	return writeAtomic(d.bornFile(group, generation), nil)
}

func (d *Dir) bornFile(group, generation uint64) string {
	return filepath.Join(d.path, groupsDir, ReplicaID{group, generation}.String()+bornEnd)
}

// Born is as for [Dir].
func (m *Memory) Born(group, generation uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.born[ReplicaID{group, generation}]
}

// MarkBorn is as for [Dir].
func (m *Memory) MarkBorn(group, generation uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.born[ReplicaID{group, generation}] = true
	return nil
}
