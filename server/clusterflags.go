package server

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/login"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// RequirePass, Databases, MaxMemory and MaxMemoryPolicy are flags of a node, but concern the whole cluster, where an operator may have
// changed them since. So:
//
//   - A new cluster has them in its first map.
//   - A node applies a flag that differs from its last start.
//   - A node that knows of no earlier start overwrites nothing. It only gives a password to a cluster without users, and a maxmemory or
//     policy to a cluster that it has just formed without one.
//
// See docs/decisions/0091-sentinel.md.

const (
	// defaultUser is the user of Redis clients that send only a password.
	defaultUser = "default"
	// applyPause is the time between two tries to change the cluster.
	applyPause = time.Second
)

// clusterFlags are these flags, as a node saves them. Zero means that a flag was not given.
type clusterFlags struct {
	Password  *access.Secret `json:"requirepass,omitempty"`
	MaxMemory int64          `json:"maxmemory,omitempty"`
	Policy    string         `json:"maxmemory_policy,omitempty"`
	Databases int            `json:"databases,omitempty"`
}

// flagSet names some of the flags.
type flagSet struct{ password, maxMemory, policy, databases bool }

func (c *Config) clusterFlags() clusterFlags {
	flags := clusterFlags{MaxMemory: c.MaxMemory, Policy: c.MaxMemoryPolicy, Databases: c.Databases}
	if c.RequirePass != "" {
		flags.Password = new(access.KeepSecret(c.RequirePass))
	}
	return flags
}

// changedSince returns the flags that differ from those of an earlier start.
func (c *Config) changedSince(last clusterFlags) flagSet {
	changed := flagSet{password: c.RequirePass != "", maxMemory: c.MaxMemory != last.MaxMemory, policy: c.MaxMemoryPolicy != last.Policy}
	changed.databases = c.Databases != last.Databases
	if last.Password != nil {
		changed.password = !c.isPasswordOf(login.NewVerifiers(), *last.Password)
	}
	return changed
}

// differingFrom returns the given flags that a cluster does not have.
func (c *Config) differingFrom(m placement.Map, verifiers *login.Verifiers) flagSet {
	_, _, otherMemory := m.MaxMemoryChange(c.MaxMemory)
	unchosen := compat.At(m.FeatureLevel).SafeEviction && !m.Settings.PolicyChosen()
	return flagSet{
		password:  c.RequirePass != "" && !c.isPasswordOf(verifiers, access.Find(m.Users, defaultUser).Secrets...),
		maxMemory: c.MaxMemory != 0 && otherMemory,
		policy:    c.MaxMemoryPolicy != "" && (c.MaxMemoryPolicy != m.Settings.Policy().String() || unchosen),
		databases: c.Databases != 0 && c.Databases != m.Settings.NumDatabases(),
	}
}

// isPasswordOf reports whether RequirePass is one of the secrets. If so, verifiers has it afterwards.
func (c *Config) isPasswordOf(verifiers *login.Verifiers, secrets ...access.Secret) bool {
	return slices.ContainsFunc(secrets, func(s access.Secret) bool { return verifiers.Matches(login.Secret(s), c.RequirePass) })
}

// firstUsers returns the users that RequirePass gives a cluster without any.
func (c *Config) firstUsers() []access.Account {
	if c.RequirePass == "" {
		return nil
	}
	return []access.Account{c.withPassword(access.Account{})}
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

// applyFlags gives the cluster the flags that are due, once the node is ready. It tries until the node ends. The error is a refusal.
// isNew says that the node belonged to no cluster at its start.
func (n *Node) applyFlags(isNew bool) error {
	if n.cfg.RequirePass != "" && len(n.cfg.RequirePass) < access.MinPassword {
		login.WarnOfShortPassword(n.log, defaultUser)
	}
	var changed flagSet
	if last := n.settings.lastFlags(); last != nil {
		changed = n.cfg.changedSince(*last)
	} else {
		n.rememberFlags()
	}
	if n.cfg.RequirePass != "" || n.cfg.MaxMemory != 0 || n.cfg.MaxMemoryPolicy != "" || n.cfg.Databases != 0 {
		if n.Ready(n.ctx) != nil {
			return nil
		}
		for _, change := range n.flagChanges(changed, isNew) {
			done, err := n.changeCluster(change)
			if !done {
				return err
			}
		}
	}
	if changed != (flagSet{}) {
		n.rememberFlags()
	}
	return nil
}

// flagChanges returns the operations for the flags that are due, and logs those that the cluster overrides.
func (n *Node) flagChanges(changed flagSet, isNew bool) (changes []op.Op) {
	m := n.shard.Map()
	differing := n.cfg.differingFrom(m, n.shard.Users().Verifiers())
	switch {
	case !differing.password:
	case changed.password || len(m.Users) == 0:
		changes = append(changes, op.SetUser{Account: n.cfg.withPassword(access.Find(m.Users, defaultUser)), Revoke: true})
	default:
		n.log.Warn("--requirepass is not applied: the cluster keeps its own password; change that with CONFIG SET requirepass")
	}
	self, known := m.Node(n.cfg.ID)
	founder := isNew && known && self.Joined == 0
	switch {
	case !differing.maxMemory:
	case changed.maxMemory || founder && m.Settings.MaxMemory == 0:
		name, value, _ := m.MaxMemoryChange(n.cfg.MaxMemory)
		changes = append(changes, op.SetConfig{Name: name, Value: value})
	default:
		n.log.Warn("--maxmemory is not applied: the cluster keeps its own limit; change that with CONFIG SET maxmemory")
	}
	confirms := n.cfg.MaxMemoryPolicy == m.Settings.Policy().String() // it only marks the default as chosen
	switch {
	case !differing.policy:
	case !compat.At(m.FeatureLevel).MemoryRules:
		n.log.Warn("--maxmemory-policy is not applied: run ringraft cluster upgrade, and then CONFIG SET maxmemory-policy")
	case changed.policy || confirms || founder && m.Settings.Policy() == 0 && !m.Settings.PolicyChosen():
		changes = append(changes, op.SetConfig{Name: "maxmemory-policy", Value: n.cfg.MaxMemoryPolicy})
	default:
		n.log.Warn("--maxmemory-policy is not applied: the cluster keeps its own policy; change that with CONFIG SET maxmemory-policy")
	}
	switch {
	case !differing.databases:
	case !compat.At(m.FeatureLevel).Tenants:
		n.log.Warn("--databases is not applied: run ringraft cluster upgrade, and then CONFIG SET databases")
	case changed.databases || founder && m.Settings.Databases == 0:
		changes = append(changes, op.SetConfig{Name: "databases", Value: strconv.Itoa(n.cfg.Databases)})
	default:
		n.log.Warn("--databases is not applied: the cluster keeps its own number; change that with CONFIG SET databases")
	}
	return changes
}

// changeCluster repeats an operation until it is done or refused, or the node ends.
func (n *Node) changeCluster(change op.Op) (done bool, refusal error) {
	for {
		res := n.caller.Do(n.ctx, change, caller.Options{User: access.System})
		if res.Err == nil {
			return true, nil
		}
		if errors.Is(res.Err, op.ErrRefused) {
			return false, res.Err
		}
		if !tasks.Pause(n.ctx, applyPause) {
			return false, nil
		}
	}
}

// rememberFlags does not fail the node, which must be able to start on a full disk.
func (n *Node) rememberFlags() {
	if err := n.settings.saveFlags(n.cfg.clusterFlags()); err != nil {
		n.log.Warn("the next start cannot tell whether --requirepass, --databases, --maxmemory or --maxmemory-policy has changed", "err", err)
	}
}
