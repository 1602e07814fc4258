package storage

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
)

const (
	// SettingsFile is the name of the file for [Dir.SaveSettings].
	SettingsFile = "settings.json"
	// maxSettings bounds that file, in bytes.
	maxSettings = 1 << 20
)

// SaveSettings saves what the node keeps of its own configuration between starts.
func (d *Dir) SaveSettings(encoded []byte) error {
	return writeAtomic(filepath.Join(d.path, SettingsFile), encoded)
}

// LoadSettings returns what SaveSettings has saved, or nil.
func (d *Dir) LoadSettings() ([]byte, error) {
	encoded, err := readBounded(filepath.Join(d.path, SettingsFile), maxSettings)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return encoded, err
}

// SaveSettings is as for [Dir].
func (m *Memory) SaveSettings(encoded []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.settings = bytes.Clone(encoded)
	return nil
}

// LoadSettings is as for [Dir].
func (m *Memory) LoadSettings() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.settings, nil
}
