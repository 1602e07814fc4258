package server

import (
	"net"

	"github.com/ringraft/ringraft/placement/portrange"
)

// This file has the range of ports for Redis Cluster clients.

// splitClusterRange leaves the first port of each range in its field.
func (c *Config) splitClusterRange() error {
	listened, err := portrange.Addresses(c.RedisCluster)
	if err != nil {
		return invalid("RedisCluster", c.RedisCluster, "%v", err)
	}
	advertised, err := portrange.Addresses(c.AdvertiseRedisCluster)
	if err != nil {
		return invalid("AdvertiseRedisCluster", c.AdvertiseRedisCluster, "%v", err)
	}
	if len(advertised) > 1 && len(advertised) != len(listened) {
		return invalid("AdvertiseRedisCluster", c.AdvertiseRedisCluster, "it has %d ports, and the node listens on %d", len(advertised), len(listened))
	}
	_, digits, _ := net.SplitHostPort(advertised[0]) // checkAdvertised names other faults
	first, _ := net.LookupPort("tcp", digits)
	if first+len(listened)-1 > 65535 {
		return invalid("AdvertiseRedisCluster", c.AdvertiseRedisCluster, "its %d ports would go beyond 65535", len(listened))
	}
	c.RedisCluster = listened[0]
	c.moreClusterPorts = append(c.moreClusterPorts, listened[1:]...)
	c.AdvertiseRedisCluster = advertised[0]
	return nil
}

func (n *Node) newPortAssigner() *portrange.Assigner {
	return portrange.NewAssigner(1+len(n.cfg.moreClusterPorts), n.settings.last().ClusterPorts, n.settings.saveClusterPorts, n.log)
}
