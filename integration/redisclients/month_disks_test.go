package redisclients

import (
	"os"
	"path/filepath"
)

// In these tasks a disk fails. The node starts with its usual flags, and the operator only watches.

func (m *month) wipeDisk() {
	m.spoilDisk(os.RemoveAll)
}

func (m *month) flipBit() {
	patterns := []string{"cluster-map", "groups/0.*/stable.db", "groups/[1-9]*/stable.db"}
	pattern := patterns[m.random.IntN(len(patterns))]
	m.spoilDisk(func(data string) error {
		paths, _ := filepath.Glob(filepath.Join(data, pattern))
		paths = append(paths, filepath.Join(data, patterns[0])) // the node may have no replica
		content, err := os.ReadFile(paths[0])
		if err != nil {
			return err
		}
		content[16+m.random.IntN(56)] ^= 1 << m.random.IntN(8) // most of a bolt file is unused, but its header is not
		return os.WriteFile(paths[0], content, 0o600)
	})
}

func (m *month) spoilDisk(spoil func(data string) error) {
	n := m.anyNode()
	n.process.Kill()
	if err := spoil(filepath.Join(m.dir, n.id)); err != nil {
		m.t.Fatal(err)
	}
	m.start(n)
	m.awaitHealth()
	m.run("cluster", "watch", "--until-settled")
}
