package storage

import (
	"errors"
	"os"
	"path/filepath"
)

const probeFile = "probe"

// Probe syncs a small file, so that the caller can time the disk while the logs are idle. It must not be called twice at the same time.
func (d *Dir) Probe() error {
	path := filepath.Join(d.path, probeFile)
	err := writeSynced(path, []byte{0})
	return errors.Join(err, os.Remove(path))
}

// Probe is as for [Dir]. It only calls the fault.
func (m *Memory) Probe() error {
	if m.fault == nil {
		return nil
	}
	return m.fault(probeFile)
}
