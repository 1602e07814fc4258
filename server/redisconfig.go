package server

import (
	"cmp"
	"fmt"
	"io/fs"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// This file checks the fields of Config that users of Redis know.

const (
	standaloneMode = "standalone"
	clusterMode    = "cluster"
)

func (c *Config) standalone() bool { return c.RedisMode == standaloneMode || c.Sentinel != "" }

// needs refuses a value that makes sense only with another field.
func needs(field string, value any, other, why string) error {
	refusal := invalid(field, value, "%s: leave it out", why)
	refusal.Allow = other
	return refusal
}

func (c *Config) checkRedis() error {
	switch {
	case c.Sentinel != "" && c.RedisMode == clusterMode:
		return invalid("RedisMode", c.RedisMode, "a node with a Sentinel is standalone: leave one of them out")
	case c.Sentinel != "" && c.Redis == "" && !c.Witness:
		return needs("Sentinel", c.Sentinel, "Redis", "the node does not listen for Redis clients")
	case c.Sentinel == "" && c.AdvertiseSentinel != "":
		return needs("AdvertiseSentinel", c.AdvertiseSentinel, "Sentinel", "the node is not a Sentinel")
	case c.RedisCluster == "" && c.AdvertiseRedisCluster != "":
		return needs("AdvertiseRedisCluster", c.AdvertiseRedisCluster, "RedisCluster", "the node has no cluster port")
	case len(c.RequirePass) > access.MaxPassword:
		return invalid("RequirePass", "(not shown)", "it may have %d bytes at most", access.MaxPassword)
	case c.MaxMemory != 0 && (c.MaxMemory < placement.MinCapacity || c.MaxMemory > placement.MaxCapacity):
		return invalid("MaxMemory", c.MaxMemory, "it must lie between 1MiB and 1PiB")
	case c.Redis == "" && len(c.RedisAlso) > 0:
		return needs("RedisAlso", c.RedisAlso[0], "Redis", "the node has no first address for Redis clients")
	case c.Redis == "" && len(c.RedisPlain) > 0:
		return needs("RedisPlain", c.RedisPlain[0], "Redis", "the node has no first address for Redis clients")
	case c.UnixSocketPerm&^fs.ModePerm != 0:
		return invalid("UnixSocketPerm", fmt.Sprintf("%o", c.UnixSocketPerm), "it must lie between 0 and 777")
	}
	if err := c.splitClusterRange(); err != nil {
		return err
	}
	return cmp.Or(
		c.checkSentinelNames(), c.resolveHooks(),
		c.checkPolicy(), within("Databases", cmp.Or(c.Databases, database.LowCount), database.LowCount, database.Count),
		c.checkRedisTLS(), c.checkRedisPorts(),
		checkAdvertised("AdvertiseSentinel", c.AdvertiseSentinel), checkAdvertised("AdvertiseRedisCluster", c.AdvertiseRedisCluster),
	)
}

// checkPolicy also replaces the policy's name by the one that the cluster shows.
func (c *Config) checkPolicy() error {
	if c.MaxMemoryPolicy == "" {
		return nil
	}
	policy, err := rule.ParsePolicy(c.MaxMemoryPolicy)
	if err != nil {
		return invalid("MaxMemoryPolicy", c.MaxMemoryPolicy, "%v", err)
	}
	c.MaxMemoryPolicy = policy.String()
	return nil
}

// checkRedisPorts is checkListen, but a password is enough, as in Redis. A node with Certs starts in protected mode instead.
func (c *Config) checkRedisPorts() error {
	for _, port := range c.redisPorts() {
		address := *port.address
		if address == "" {
			return invalid(port.field, address, "it must be HOST:PORT")
		}
		if _, err := hostOf(port.field, address); err != nil {
			return err
		}
		if c.Certs != "" || !c.lacksLogin(port) {
			continue
		}
		why := "there are no certificates: set requirepass, make some with ringraft cert"
		if port.tls {
			why = "clients need no certificate: set requirepass, set resp-client-auth to yes"
		}
		refusal := invalid(port.field, address, "it is not loopback, and there is no password and %s, use 127.0.0.1", why)
		refusal.Allow = "Insecure"
		return refusal
	}
	return nil
}
