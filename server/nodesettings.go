package server

import (
	"maps"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// nodeSettings are the settings that CONFIG SET changes on one node. Its value holds until somebody edits the flag or the directive.
type nodeSettings struct {
	*savedSettings
	given map[string]int64 // by flags and directives
}

// Load implements resp.SettingStore.
func (s nodeSettings) Load(name string) (value int64, found bool) {
	value, found = s.savedSettings.Load(name)
	if !found {
		value, found = s.given[name]
	}
	return value, found
}

// givenSettings returns the node's settings in c. A directive of redis.conf overrides a flag.
func (c *Config) givenSettings() map[string]int64 {
	given := map[string]int64{}
	if c.TCPKeepAlive != 0 {
		given[stream.KeepAliveSetting] = int64(max(c.TCPKeepAlive, 0) / time.Second)
	}
	if priority, named, _ := c.givenPriority(); named { // it has been checked
		given[clusterop.PrioritySetting] = priority
	}
	if c.plan != nil {
		maps.Copy(given, c.plan.NodeSettings)
	}
	return given
}

func (n *Node) nodeSettings() nodeSettings { return nodeSettings{n.settings, n.cfg.givenSettings()} }

// applyNodeSettings must precede the opening of ports. The Redis front loads the settings that only it uses.
func (n *Node) applyNodeSettings() {
	settings := n.nodeSettings()
	err := settings.noteDirectives(settings.given)
	if err != nil { // the node must be able to start on a full disk
		n.log.Warn("edited directives do not replace the values of CONFIG SET", "err", err)
	}
	n.keepAlive = stream.NewKeepAlive()
	seconds, found := settings.Load(stream.KeepAliveSetting)
	if found {
		n.keepAlive.SetSeconds(seconds)
	}
	n.priority.Save = func(priority int64) error { return settings.Save(clusterop.PrioritySetting, priority) }
	priority, found := settings.Load(clusterop.PrioritySetting)
	if found {
		n.priority.Use(priority)
	}
}

func (c *Config) checkKeepAlive() error {
	if c.TCPKeepAlive > 0 && c.TCPKeepAlive%time.Second != 0 {
		return invalid("TCPKeepAlive", c.TCPKeepAlive, "it must be whole seconds")
	}
	return within("TCPKeepAlive", max(c.TCPKeepAlive, 0), 0, stream.MaxKeepAliveSeconds*time.Second)
}
