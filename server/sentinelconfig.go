package server

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/internal/masterhook"
)

// maxSentinelNames bounds the events of a failover, since each name has its own.
const maxSentinelNames = 16

func (c *Config) sentinelNames() (names []string) {
	for name := range strings.SplitSeq(c.SentinelName, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return names
}

func (c *Config) checkSentinelNames() error {
	names := c.sentinelNames()
	switch {
	case c.SentinelName == "":
		return nil
	case c.Sentinel == "":
		return needs("SentinelName", c.SentinelName, "Sentinel", "the node is not a Sentinel")
	case len(names) > maxSentinelNames:
		return invalid("SentinelName", c.SentinelName, "there may be %d names at most", maxSentinelNames)
	}
	for i, name := range names {
		if placement.CheckNodeID(name) != nil {
			return invalid("SentinelName", c.SentinelName, "each name must have 1 to 64 of the characters A-Z, a-z, 0-9, '.', '_' and '-'")
		}
		if slices.Contains(names[:i], name) {
			return invalid("SentinelName", c.SentinelName, "it has %s twice", name)
		}
	}
	return nil
}

// resolveHooks checks SentinelScript and SentinelWebhook, and fills hooks.
func (c *Config) resolveHooks() error {
	c.hooks = nil
	for _, hook := range []struct {
		field, value, shown string
		open                func(string) (masterhook.Target, error)
	}{
		{"SentinelScript", c.SentinelScript, c.SentinelScript, masterhook.NewScript},
		{"SentinelWebhook", c.SentinelWebhook, "(not shown)", masterhook.NewWebhook},
	} {
		if hook.value == "" {
			continue
		}
		if c.Sentinel == "" {
			return needs(hook.field, hook.shown, "Sentinel", "the node is not a Sentinel")
		}
		target, err := hook.open(hook.value)
		if err != nil {
			return invalid(hook.field, hook.shown, "%v", err)
		}
		c.hooks = append(c.hooks, target)
	}
	return nil
}
