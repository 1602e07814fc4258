package server

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"sync"

	"github.com/ringraft/ringraft/placement/portrange"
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
	// Directives are the node's own settings in the last redis.conf and flags. It is nil if no start has recorded them.
	Directives map[string]int64 `json:"directives,omitzero"`
	// Archive has the flags of the last start. Its location changes only when the cluster has taken that. It is nil up to release 1.2.
	Archive *archiveFlags `json:"archive,omitempty"`
	// ClusterPorts is nil unless the node has had a range of ports for Redis Cluster clients.
	ClusterPorts portrange.Table `json:"cluster_ports,omitempty"`
	// Master is the address of the last master that the hooks have heard of.
	Master string `json:"master,omitempty"`
}

// loadSettings treats a damaged file as a missing one, which changes no setting of the cluster.
func loadSettings(from store, log *slog.Logger) *savedSettings {
	s := &savedSettings{store: from}
	encoded, err := from.LoadSettings()
	if err == nil && encoded != nil {
		err = json.Unmarshal(encoded, &s.document)
	}
	if err != nil {
		log.Warn("a damaged file is ignored; repeat any CONFIG SET of this node's own settings", "file", storage.SettingsFile, "err", err)
		s.document = settingsDocument{}
	}
	return s
}

// last returns the document. Nobody may change it: update makes a new one.
func (s *savedSettings) last() settingsDocument {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.document
}

func (s *savedSettings) saveClusterPorts(table portrange.Table) error {
	return s.update(func(d *settingsDocument) { d.ClusterPorts = table })
}

func (s *savedSettings) saveMaster(address string) error {
	return s.update(func(d *settingsDocument) { d.Master = address })
}

// noteDirectives forgets what CONFIG SET has given the settings whose directives were edited since the last start.
func (s *savedSettings) noteDirectives(given map[string]int64) error {
	last := s.last().Directives
	if last == nil {
		s.holdDirectives(given)
		return nil
	}
	if maps.Equal(last, given) {
		return nil
	}
	edited := func(name string, _ int64) bool {
		before, wasNamed := last[name]
		now, isNamed := given[name]
		return before != now || wasNamed != isNamed
	}
	return s.update(func(d *settingsDocument) {
		maps.DeleteFunc(d.Redis, edited)
		d.Directives = map[string]int64{}
		maps.Copy(d.Directives, given)
	})
}

// holdDirectives leaves the first directives for the next update to write. A start that is refused must change no file.
func (s *savedSettings) holdDirectives(given map[string]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.document.Directives = map[string]int64{}
	maps.Copy(s.document.Directives, given)
}

// Load returns what CONFIG SET has saved.
func (s *savedSettings) Load(name string) (value int64, saved bool) {
	value, saved = s.last().Redis[name]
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
	next := s.document
	next.Redis = map[string]int64{}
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
