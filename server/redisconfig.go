package server

import (
	"cmp"
	"errors"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// The fields of Config that users of Redis know. RequirePass and MaxMemory concern the whole cluster. A new cluster has them in
// its first map. In another one, a node applies them once after its start, so nodes that differ do not fight.

const (
	standaloneMode = "standalone"
	clusterMode    = "cluster"
	// defaultUser is the user of Redis clients that send only a password.
	defaultUser = "default"
	// applyPause is the time between two tries to change the cluster.
	applyPause = time.Second
)

func (c *Config) standalone() bool { return c.RedisMode == standaloneMode || c.Sentinel != "" }

func (c *Config) checkRedis() error {
	needs := func(field string, value any, other, why string) error {
		refusal := invalid(field, value, "%s: leave it out", why)
		refusal.Allow = other
		return refusal
	}
	switch {
	case c.RedisMode != "" && c.RedisMode != standaloneMode && c.RedisMode != clusterMode:
		return invalid("RedisMode", c.RedisMode, "must be standalone or cluster")
	case c.Sentinel != "" && c.RedisMode == clusterMode:
		return invalid("RedisMode", c.RedisMode, "a node with a Sentinel is standalone: leave one of them out")
	case c.Sentinel != "" && c.Redis == "":
		return needs("Sentinel", c.Sentinel, "Redis", "the node does not listen for Redis clients")
	case c.Sentinel == "" && c.SentinelName != "":
		return needs("SentinelName", c.SentinelName, "Sentinel", "the node is not a Sentinel")
	case c.Sentinel == "" && c.AdvertiseSentinel != "":
		return needs("AdvertiseSentinel", c.AdvertiseSentinel, "Sentinel", "the node is not a Sentinel")
	case c.Sentinel != "" && placement.CheckNodeID(c.SentinelName) != nil:
		return invalid("SentinelName", c.SentinelName, "it must have 1 to 64 of the characters A-Z, a-z, 0-9, '.', '_' and '-'")
	case len(c.RequirePass) > access.MaxPassword:
		return invalid("RequirePass", "(not shown)", "it may have %d bytes at most", access.MaxPassword)
	case c.MaxMemory != 0 && (c.MaxMemory < placement.MinCapacity || c.MaxMemory > placement.MaxCapacity):
		return invalid("MaxMemory", c.MaxMemory, "it must lie between 1MiB and 1PiB")
	}
	return cmp.Or(c.checkRedisListen("Redis", c.Redis), c.checkRedisListen("Sentinel", c.Sentinel), checkAdvertised("AdvertiseSentinel", c.AdvertiseSentinel))
}

// checkRedisListen is checkListen, but a password is enough, as in Redis.
func (c *Config) checkRedisListen(field, address string) error {
	if _, err := hostOf(field, address); err != nil || c.RequirePass != "" || c.checkListen(field, address) == nil {
		return err
	}
	refusal := invalid(field, address, "it is not loopback, and there is no password and there are no certificates: set requirepass, make some with ringraft cert, use 127.0.0.1")
	refusal.Allow = "Insecure"
	return refusal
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
	a.Secrets = []access.Secret{access.KeepSecret(c.RequirePass)}
	return a
}

// changesTo returns the operations that give a cluster RequirePass and MaxMemory.
func (c *Config) changesTo(m placement.Map) (changes []op.Op) {
	if c.RequirePass != "" {
		users := access.NewDirectory() // that of the node has firstUsers, and clients may keep it busy
		users.Set(m.Users)
		if _, err := users.Login(defaultUser, c.RequirePass); err != nil {
			changes = append(changes, op.SetUser{Account: c.withPassword(access.Find(m.Users, defaultUser)), Revoke: true})
		}
	}
	if name, value, differs := m.MaxMemoryChange(c.MaxMemory); c.MaxMemory != 0 && differs {
		changes = append(changes, op.SetConfig{Name: name, Value: value})
	}
	return changes
}

// applyConfig makes these changes once the node is ready. It tries until the node ends. The error is a refusal.
func (n *Node) applyConfig() error {
	if n.cfg.RequirePass == "" && n.cfg.MaxMemory == 0 || n.Ready(n.ctx) != nil {
		return nil
	}
	for changes := n.cfg.changesTo(n.shard.Map()); len(changes) > 0; {
		switch err := n.caller.Do(n.ctx, changes[0], caller.Options{User: access.System}).Err; {
		case err == nil:
			changes = changes[1:]
		case errors.Is(err, op.ErrRefused):
			return err
		case !tasks.Pause(n.ctx, applyPause):
			return nil
		}
	}
	return nil
}
