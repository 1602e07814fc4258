package server

import (
	"encoding/json"
	"fmt"
	"maps"
	"sync"

	"github.com/ringraft/ringraft/shard/storage"
)

// savedSettings is what a node keeps of its configuration between starts. Any goroutine may use it.
type savedSettings struct {
	store store

	mu       sync.Mutex
	document settingsDocument
}

// settingsDocument is the content of the file.
type settingsDocument struct {
	Flags *clusterFlags    `json:"flags,omitempty"` // of the last start; nil in a new directory, and in one of release 1.1.0
	Redis map[string]int64 `json:"redis,omitempty"` // what CONFIG SET has changed on this node
}

func loadSettings(from store) (*savedSettings, error) {
	s := &savedSettings{store: from}
	encoded, err := from.LoadSettings()
	if err == nil && encoded != nil {
		err = json.Unmarshal(encoded, &s.document)
	}
	if err != nil {
		return nil, fmt.Errorf("the file %s in the data directory cannot be read: %w; delete it, which changes no setting of the cluster", storage.SettingsFile, err)
	}
	return s, nil
}

func (s *savedSettings) lastFlags() *clusterFlags {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.document.Flags
}

func (s *savedSettings) saveFlags(flags clusterFlags) error {
	return s.update(func(d *settingsDocument) { d.Flags = &flags })
}

// Load implements resp.SettingStore.
func (s *savedSettings) Load(name string) (value int64, saved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, saved = s.document.Redis[name]
	return value, saved
}

// Save implements resp.SettingStore.
func (s *savedSettings) Save(name string, value int64) error {
	return s.update(func(d *settingsDocument) { d.Redis[name] = value })
}

// update writes a changed document. After an error, the old one stays.
func (s *savedSettings) update(change func(*settingsDocument)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := settingsDocument{Flags: s.document.Flags, Redis: map[string]int64{}}
	maps.Copy(next.Redis, s.document.Redis)
	change(&next)
	encoded, err := json.Marshal(next)
	if err == nil {
		err = s.store.SaveSettings(encoded)
	}
	if err != nil {
		return fmt.Errorf("saving %s: %w", storage.SettingsFile, err)
	}
	s.document = next
	return nil
}
