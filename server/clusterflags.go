package server

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
)

// Some flags of a node concern the whole cluster, where an operator may have changed the value since. So:
//
//   - A new cluster has RequirePass, Databases, Compress, MaxMemory and MaxMemoryPolicy in its first map.
//   - A node applies a flag that differs from its last start, unless the cluster has already replaced that value.
//   - Any other flag only fills a setting that nobody has chosen.
//
// A node decides by the cluster's latest state, and never by its own map. See docs/decisions/0105-redis-server.md.

// defaultUser is the user of Redis clients that send only a password.
const defaultUser = replaced.DefaultUser

// clusterFlags are those five flags and Cache, as a node saves them. Zero means that a flag was not given.
type clusterFlags struct {
	Password  *access.Secret `json:"requirepass,omitempty"`
	MaxMemory int64          `json:"maxmemory,omitempty"`
	Policy    string         `json:"maxmemory_policy,omitempty"`
	Databases int            `json:"databases,omitempty"`
	Compress  bool           `json:"compress,omitempty"`
	Cache     bool           `json:"cache,omitempty"`
	// Since is the number of the cluster's last change when they were applied. The next edit is newer than that change.
	Since uint64 `json:"since,omitempty"`
}

func (c *Config) clusterFlags(since uint64) clusterFlags {
	flags := clusterFlags{MaxMemory: c.MaxMemory, Policy: c.MaxMemoryPolicy, Databases: c.Databases, Compress: c.Compress, Cache: c.Cache, Since: since}
	if c.RequirePass != "" {
		flags.Password = new(access.KeepSecret(c.RequirePass))
	}
	return flags
}

func (c *Config) hasClusterFlags() bool {
	return c.RequirePass != "" || c.MaxMemory != 0 || c.MaxMemoryPolicy != "" || c.Databases != 0 || c.Compress || c.Cache
}

// firstUsers returns the users that RequirePass gives a cluster without any.
func (c *Config) firstUsers() []access.Account {
	if c.RequirePass == "" {
		return nil
	}
	return []access.Account{c.withPassword(access.Account{})}
}

// joinPassword is sent only by a node that cannot show a certificate.
func (c *Config) joinPassword() string {
	switch {
	case c.Certs != "":
		return ""
	case c.plan != nil:
		return c.plan.JoinPassword
	}
	return c.RequirePass
}

// withPassword returns the default user with RequirePass as the only secret. A new one may do everything.
func (c *Config) withPassword(a access.Account) access.Account {
	if a.Name == "" {
		a.Name, a.May = defaultUser, access.Admin
	}
	a.NoPass = false
	a.Secrets = []access.Secret{access.KeepSecret(c.RequirePass)}
	return a
}

// clusterFlag is one flag at a start of its node.
type clusterFlag struct {
	name   string
	given  bool
	edited bool // it differs from the last start
	// decide returns the change that is due. Without one, it returns why the cluster has another value, or "".
	decide func(replaced.Cluster) (change op.Op, objection string)
}

// settingFlag is the flag of a setting. fills reports whether the flag applies without an edit.
func settingFlag(change clusterop.SetConfig, given, edited bool, since uint64, fills func(placement.Map) bool) clusterFlag {
	return clusterFlag{change.Name, given, edited, func(c replaced.Cluster) (op.Op, string) {
		verdict, err := c.Decide(replaced.Wish{SetConfig: change, Edited: edited, Since: since, Fills: fills(c.Map)})
		switch {
		case err != nil:
			return nil, err.Error()
		case verdict == replaced.Due:
			return change, ""
		case verdict == replaced.Granted:
			return nil, ""
		}
		return nil, "the cluster keeps its own setting; change that with ringraft cluster config set"
	}}
}

func (n *Node) passwordFlag(last clusterFlags) clusterFlag {
	given := n.cfg.RequirePass != ""
	edited := given
	if last.Password != nil {
		edited = !login.NewVerifiers().Matches(login.Secret(*last.Password), n.cfg.RequirePass)
	}
	password := replaced.PlainPassword(n.cfg.RequirePass, n.shard.Users().Verifiers())
	return clusterFlag{"requirepass", given, edited, func(c replaced.Cluster) (op.Op, string) {
		switch {
		case c.HasPassword(defaultUser, password):
			return nil, ""
		case len(c.Map.Users) == 0, edited && !c.OutdatesPassword(defaultUser, password, last.Since):
			return clusterop.SetUser{Account: n.cfg.withPassword(access.Find(c.Map.Users, defaultUser)), Revoke: true}, ""
		}
		return nil, "the cluster keeps its own password; change that with CONFIG SET requirepass"
	}}
}

// redisFlags returns the five flags. The first map has those of one founder, so the other founders fill what that one lacks.
func (n *Node) redisFlags(last clusterFlags, isNew bool) []clusterFlag {
	c := &n.cfg
	isFounder := func(m placement.Map) bool {
		self, known := m.Node(c.ID)
		return isNew && known && self.Joined == 0
	}
	memory := clusterop.SetConfig{Name: "maxmemory", Value: placement.FormatSize(c.MaxMemory)}
	policy := clusterop.SetConfig{Name: "maxmemory-policy", Value: c.MaxMemoryPolicy}
	databases := clusterop.SetConfig{Name: "databases", Value: strconv.Itoa(c.Databases)}
	return []clusterFlag{
		n.passwordFlag(last),
		settingFlag(policy, c.MaxMemoryPolicy != "", c.MaxMemoryPolicy != last.Policy, last.Since, func(m placement.Map) bool {
			confirmsDefault := c.MaxMemoryPolicy == m.Settings.Policy().String()
			return confirmsDefault || isFounder(m) && !m.Settings.PolicyChosen()
		}),
		settingFlag(memory, c.MaxMemory != 0, c.MaxMemory != last.MaxMemory, last.Since, func(m placement.Map) bool {
			return isFounder(m) && m.Settings.MaxMemory == 0
		}),
		settingFlag(databases, c.Databases != 0, c.Databases != last.Databases, last.Since, func(m placement.Map) bool {
			return isFounder(m) && m.Settings.Databases == 0
		}),
		n.compressFlag(last),
	}
}

// compressFlag also turns the setting off, when the flag is removed. It fills the setting of any cluster, since an earlier release may
// have ignored the flag.
func (n *Node) compressFlag(last clusterFlags) clusterFlag {
	change := clusterop.SetConfig{Name: placement.CompressSetting, Value: "off"}
	if n.cfg.Compress {
		change.Value = "on"
	}
	edited := n.cfg.Compress != last.Compress
	return settingFlag(change, n.cfg.Compress || edited, edited, last.Since, func(placement.Map) bool { return true })
}

// applyFlags gives the cluster the flags that are due, once the node is ready. It tries until the node ends, or the cluster refuses one.
// isNew says that the node belonged to no cluster at its start.
func (n *Node) applyFlags(isNew bool) error {
	if n.cfg.RequirePass != "" && len(n.cfg.RequirePass) < access.MinPassword {
		login.WarnOfShortPassword(n.log, defaultUser)
	}
	last := n.settings.last().Flags
	if last == nil {
		last = new(n.cfg.clusterFlags(0))
		n.rememberFlags(*last)
	}
	if n.cfg.hasClusterFlags() || last.Compress {
		if err := n.Ready(n.ctx); err != nil {
			return err
		}
	}
	if err := n.checkCacheFlag(*last); err != nil {
		return err
	}
	flags := n.redisFlags(*last, isNew)
	since, err := n.applyEach(last.Since, flags...)
	if err != nil {
		return err
	}
	edited := n.cfg.Cache != last.Cache || slices.ContainsFunc(flags, func(f clusterFlag) bool { return f.edited })
	if isNew && since != last.Since || edited {
		n.rememberFlags(n.cfg.clusterFlags(since))
	}
	return nil
}

// applyEach logs the flags that the cluster overrides. It returns the number of the cluster's last change, or since if no flag is given.
func (n *Node) applyEach(since uint64, flags ...clusterFlag) (uint64, error) {
	for _, f := range flags {
		if !f.given {
			continue
		}
		var objection string
		cluster, err := n.shard.Configure(n.ctx, func(c replaced.Cluster) (change op.Op) {
			change, objection = f.decide(c)
			return change
		})
		if err != nil {
			return 0, err
		}
		if objection != "" {
			n.log.Warn("--" + f.name + " is not applied: " + objection)
		}
		since = cluster.Last()
	}
	return since, nil
}

// rememberFlags does not fail the node, which must be able to start on a full disk.
func (n *Node) rememberFlags(flags clusterFlags) {
	if err := n.settings.update(func(d *settingsDocument) { d.Flags = &flags }); err != nil {
		n.log.Warn("the next start cannot tell whether --requirepass, --databases, --compress, --maxmemory or --maxmemory-policy has changed", "err", err)
	}
}
