package admin

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/glob"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// ConfigCommands returns the subcommands of CONFIG.
func ConfigCommands() []Subcommand {
	return []Subcommand{
		{Name: "get", Arity: -3, Summary: "Shows the parameters that match patterns.", Traits: command.ForTenants, Serve: configGet},
		{Name: "set", Arity: -4, Summary: "Changes parameters.",
			Traits: command.Lasting | command.GrantsAdmin, Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: configSet},
		{Name: "rewrite", Arity: 2, Summary: "Writes the changed parameters to redis.conf.",
			Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: configRewrite},
		{Name: "resetstat", Arity: 2, Summary: "Sets this node's counters to zero.",
			Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
				c.resetStats()
				r.OK()
				return nil
			}},
	}
}

// settings are the settings in CONFIG GET: some of Redis that clients ask for, those of this node,
// and those of the cluster.
func (c *Client) settings() map[string]string {
	s := c.Server
	all := map[string]string{}
	maps.Copy(all, s.Directives.Kept()) // first, because the values in effect replace them
	maps.Copy(all, map[string]string{
		"appendonly": "yes", "appendfsync": "always", "save": "",
		"cluster-enabled": c.Mode().inConfig, "requirepass": "",
		"proto-max-bulk-len": strconv.Itoa(wire.MaxArg),
	})
	if s.Dump != nil {
		maps.Copy(all, s.Dump.Settings())
	}
	maps.Copy(all, s.Directives.Values())
	if s.Zone() != "" {
		all["availability-zone"] = s.Zone()
	}
	if c.Session.ClusterPort {
		all["cluster-require-full-coverage"] = "no"
	}
	if !s.SavesEachWrite() {
		all["appendonly"] = "no"
		all["appendfsync"] = "no"
	}
	for name, own := range s.ownSettings() {
		all[name] = strconv.FormatInt(own.value, 10)
	}
	all["slave-priority"] = all[clusterop.PrioritySetting]
	maps.Copy(all, s.clusterSettings())
	all["maxmemory-policy"] = c.policy().String()
	if quota := c.tenantRule().MaxBytes; quota > 0 {
		all["maxmemory"] = strconv.FormatInt(min(quota, s.Cluster.Map().MaxMemory()), 10)
	}
	if !c.Session.User().UsesAllDatabases() {
		delete(all, placement.ArchiveSetting)
	}
	return all
}

// clusterSettings are the settings that all nodes share.
func (s *Server) clusterSettings() map[string]string {
	all := map[string]string{}
	for _, setting := range s.Cluster.Map().ListSettings() {
		all[setting.Name] = setting.Value
	}
	all["maxmemory"] = strconv.FormatInt(s.Cluster.Map().MaxMemory(), 10) // the one in effect
	return all
}

// SettingStore keeps the settings of one node between its starts. Any goroutine may use it.
type SettingStore interface {
	Load(name string) (value int64, saved bool)
	Save(name string, value int64) error
}

// loadSettings applies what CONFIG SET has changed before this start.
func (s *Server) loadSettings() {
	for name, setting := range s.ownSettings() {
		if value, saved := s.Settings.Load(name); saved {
			setting.set(min(max(value, setting.least), setting.most))
		}
	}
}

// ownSetting is a setting of this node.
type ownSetting struct {
	value, least, most int64
	set                func(int64)
}

// check returns what is wrong with a value, in the words of Redis.
func (s ownSetting) check(value []byte) string {
	switch n, ok := number.ParseInteger(value); {
	case !ok:
		return "argument couldn't be parsed into an integer"
	case n < s.least || n > s.most:
		return fmt.Sprintf("argument must be between %d and %d inclusive", s.least, s.most)
	}
	return ""
}

const maxClients = "maxclients"

// checkMaxClients also refuses more connections than the process has files for.
func (s *Server) checkMaxClients(value []byte) string {
	if n, _ := number.ParseInteger(value); n > int64(s.Places.Most()) {
		return fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", s.Places.Most())
	}
	return s.ownSettings()[maxClients].check(value)
}

func (s *Server) ownSettings() map[string]ownSetting {
	return map[string]ownSetting{
		maxClients:                {int64(s.Places.Limit()), 1, math.MaxInt32, func(n int64) { s.Places.SetLimit(int(n)) }},
		"timeout":                 {s.idleSeconds.Load(), 0, math.MaxInt32, s.SetIdleTimeout},
		stream.KeepAliveSetting:   {s.KeepAlive.Seconds(), 0, stream.MaxKeepAliveSeconds, s.KeepAlive.SetSeconds},
		clusterop.PrioritySetting: {s.Priority.Get(), 0, clusterop.MaxPriority, s.Priority.Use},
		"slowlog-log-slower-than": {s.Requests.Threshold(), -1, math.MaxInt64, s.Requests.SetThreshold},
		"slowlog-max-len":         {s.Requests.Most(), 0, reqlog.Most, s.Requests.SetMost},
	}
}

func configGet(c *Client, q command.Request, r *wire.Reply) error {
	const maxPatterns = 1024
	if len(q.Args)-1 > maxPatterns {
		return wire.Error("ERR CONFIG GET takes " + strconv.Itoa(maxPatterns) + " patterns at most")
	}
	all := c.settings()
	matching := map[string]string{}
	for _, text := range q.Args[1:] {
		pattern := glob.Compile(bytes.ToLower(text)) // one at a time, since a long one takes over 100 KiB
		for name, value := range all {
			if pattern.Match([]byte(name)) {
				matching[name] = value
			}
		}
	}
	r.Dict(len(matching))
	for _, name := range slices.Sorted(maps.Keys(matching)) {
		r.Texts(name, matching[name])
	}
	return nil
}
