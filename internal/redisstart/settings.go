package redisstart

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redisconf"
	"github.com/ringraft/ringraft/internal/startup"
)

const policySetting = "maxmemory-policy"

// settingSync gives the cluster the settings of the configuration.
type settingSync struct {
	given map[string]string
	state *state
}

// defaultedSettings names the settings that get Redis's default at the first start as redis-server.
func defaultedSettings(isNew bool) []string {
	if isNew {
		return []string{"maxmemory", policySetting}
	}
	return []string{policySetting}
}

func (s *settingSync) wanted() map[string]string {
	wanted := redisconf.DefaultSettings()
	maps.DeleteFunc(wanted, func(name, _ string) bool { return !slices.Contains(s.state.Settings, name) })
	maps.Copy(wanted, s.given)
	return wanted
}

// applyForLoad turns eviction off, so that a load that does not fit fails. A full cache may count more bytes here than in Redis. So its
// maxmemory applies only after the load, as in Redis.
func (s *settingSync) applyForLoad(ctx context.Context, node startup.Node) error {
	wanted := s.wanted()
	if strings.HasPrefix(wanted[policySetting], "allkeys-") {
		wanted["maxmemory"] = redisconf.DefaultSettings()["maxmemory"]
	}
	wanted[policySetting] = "noeviction"
	delete(wanted, "notify-keyspace-events")
	return setAll(ctx, node, wanted)
}

func (s *settingSync) apply(ctx context.Context, node startup.Node) error {
	if err := setAll(ctx, node, s.wanted()); err != nil {
		return err
	}
	s.state.Settings = slices.Sorted(maps.Keys(s.given))
	return s.state.save()
}

// setAll skips unchanged settings, so a restart needs no majority. The policy comes before maxmemory, which may evict by it.
func setAll(ctx context.Context, node startup.Node, settings map[string]string) error {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(settings))) {
		current := node.Map().Settings
		next, err := current.Set(name, settings[name])
		if err == nil && next != current {
			err = run(ctx, node, "CONFIG", "SET", name, settings[name])
		}
		if err != nil {
			return fmt.Errorf("applying %s: %w", name, err)
		}
	}
	return nil
}
