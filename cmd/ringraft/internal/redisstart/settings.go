package redisstart

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

const policySetting = "maxmemory-policy"

// settingSync gives the cluster the settings that were edited in the configuration.
type settingSync struct {
	given directives
	state *state
	log   *slog.Logger
	// converts says that a founder starts as redis-server for the first time. Redis's default then replaces Ringraft's default policy.
	converts bool
	witness  bool
	alone    bool
}

// valueOf returns the value of a directive, or its default.
func (s *settingSync) valueOf(name string) string {
	if value, named := s.given[name]; named {
		return value
	}
	return redisconf.DefaultSettings()[name]
}

// initial returns the settings of a new cluster.
func (s *settingSync) initial() map[string]string {
	wanted := redisconf.DefaultSettings()
	maps.Copy(wanted, s.given)
	return wanted
}

func (s *settingSync) due(ctx context.Context, node startup.Node) (map[string]string, error) {
	if s.witness {
		if len(s.given) > 0 {
			s.log.Info("a witness leaves these settings to the data nodes", "directives", strings.Join(slices.Sorted(maps.Keys(s.given)), " "))
		}
		return nil, nil
	}
	joined, err := s.state.hasJustJoined(ctx, node)
	switch {
	case err != nil || joined:
		return nil, err
	case s.state.New:
		return s.initial(), nil
	}
	due := map[string]string{}
	for _, name := range s.state.Settings.edits(s.given) {
		due[name] = s.valueOf(name)
	}
	if s.converts && (node.Map().Settings.Policy() == 0 || node.Map().Settings.PolicyByDefault) {
		due[policySetting] = s.valueOf(policySetting)
	}
	return due, nil
}

// applyForLoad turns eviction off, because commands need all their keys. A full cache may count more bytes here than in Redis. So its
// maxmemory applies only together with its policy.
func (s *settingSync) applyForLoad(ctx context.Context, node startup.Node) error {
	wanted := s.initial()
	if wanted[policySetting] != "noeviction" {
		wanted["maxmemory"] = redisconf.DefaultSettings()["maxmemory"]
	}
	wanted[policySetting] = "noeviction"
	delete(wanted, "notify-keyspace-events")
	return s.setAll(ctx, node, wanted)
}

// evictionForLoad returns what turns eviction on during a load, or nil under noeviction. Other policies than LRU would often choose the
// key that is being loaded.
func (s *settingSync) evictionForLoad(node startup.Node) func(context.Context) error {
	scope, _, evicts := strings.Cut(s.valueOf(policySetting), "-")
	if !evicts {
		return nil
	}
	wanted := map[string]string{policySetting: scope + "-lru", "maxmemory": s.valueOf("maxmemory")}
	return func(ctx context.Context) error { return s.setAll(ctx, node, wanted) }
}

// warnOfMemory tells if the node's memory allows less than the configuration.
func (s *settingSync) warnOfMemory(node startup.Node) {
	m := node.Map()
	if wanted := m.Settings.MaxMemory; wanted > 0 && wanted < placement.MaxCapacity && m.MaxMemory() < wanted && len(m.SmallVolumes()) == 0 {
		s.log.Warn("maxmemory does not fit into the process's memory, so this lower limit applies; raise that (RINGRAFT_MEMORY), or lower maxmemory",
			"bytes", m.MaxMemory())
	}
}

func (s *settingSync) apply(ctx context.Context, node startup.Node) error {
	due, err := s.due(ctx, node)
	if err != nil {
		return err
	}
	if err := s.setAll(ctx, node, due); err != nil {
		return err
	}
	s.logOverridden(node)
	s.warnOfMemory(node)
	mustSave := s.state.New || len(due) > 0
	s.state.Settings = s.given
	s.state.New = false
	err = s.state.save()
	if err != nil && !mustSave { // an update must work on a full disk
		s.log.Warn("the next start cannot tell which directives were edited", "err", err)
		return nil
	}
	return err
}

func (s *settingSync) logOverridden(node startup.Node) {
	current := node.Map().Settings
	for _, name := range s.given.names() {
		next, _ := current.Set(name, s.given[name]) // the configuration was checked
		if next != current {
			s.log.Warn("a directive is not applied: the cluster keeps its own value; change that with CONFIG SET", "directives", name)
		}
	}
}

// setAll skips outdated values. The policy comes before maxmemory, which may evict by it.
func (s *settingSync) setAll(ctx context.Context, node startup.Node, settings map[string]string) error {
	last := s.state.SettingsSince
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(settings))) {
		if err := node.Ready(ctx); err != nil {
			return err
		}
		cluster, err := node.Configure(ctx, func(c replaced.Cluster) op.Op {
			return s.changeOf(c, clusterop.SetConfig{Name: name, Value: settings[name]})
		})
		if err != nil {
			return fmt.Errorf("applying %s: %w", name, err)
		}
		last = cluster.Last()
	}
	s.state.SettingsSince = last
	return nil
}

// changeOf returns nil if the cluster has the wanted value, or a newer one.
func (s *settingSync) changeOf(c replaced.Cluster, wanted clusterop.SetConfig) op.Op {
	wish := replaced.Wish{SetConfig: wanted, Edited: true, Since: s.state.SettingsSince}
	switch {
	case s.state.New && s.alone: // all changes so far are this node's
		wish.Since = c.Last()
	case s.state.New: // other founders may be serving clients already
		wish = replaced.Wish{SetConfig: wanted, Fills: true}
	}
	next, _ := c.Map.Settings.Set(wanted.Name, wanted.Value) // Decide has the same error
	verdict, err := c.Decide(wish)
	if err == nil && (verdict != replaced.Due || next == c.Map.Settings) { // Redis's default must not count as a chosen policy
		return nil
	}
	return wanted // after an error, the cluster refuses it
}
