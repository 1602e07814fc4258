package server

import (
	"cmp"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/placement"
)

// This file checks the fields of Config that users of Redis know.

const (
	standaloneMode = "standalone"
	clusterMode    = "cluster"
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
