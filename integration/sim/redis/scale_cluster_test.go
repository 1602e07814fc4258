package redis

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

func dialMaster(c *scaleCluster) *redisconn.Conn {
	return c.fronts.dialClusterPort(c.portOf(c.Leader(c.group.ID), c.group.ID))
}

func dialReplica(c *scaleCluster) *redisconn.Conn {
	return c.fronts.dialClusterPort(c.portOf(c.group.Replicas[1].Node, c.group.ID))
}

func hundredTimes(format string) string {
	var commands []string
	for i := range 100 {
		commands = append(commands, fmt.Sprintf(format, i))
	}
	return strings.Join(commands, " ; ")
}

// clusterScaleCases are for clients of the cluster port, and for questions about the cluster. These come last, because leaders send
// figures from then on.
func clusterScaleCases() []scaleCase {
	const library = `"#!lua name=scale\nredis.register_function('count', function(keys) return redis.call('incr', keys[1]) end)"`
	return []scaleCase{
		{name: "cluster GET", dial: dialMaster, commands: "GET {t}a"},
		{name: "cluster GET at a replica", dial: dialReplica, prepare: "READONLY", commands: "GET {t}a"},
		{name: "cluster SET", dial: dialMaster, commands: "SET {t}a 1", rounds: 1, entries: 1},
		{name: "cluster script", dial: dialMaster, commands: `EVAL "return redis.call('incr', KEYS[1])" 1 {t}n`, rounds: 1, entries: 1},
		{name: "cluster FCALL", dial: dialMaster, prepare: "FUNCTION LOAD " + library, commands: "FCALL count 1 {t}n", rounds: 1, entries: 1},
		{name: "cluster 100 GET", dial: dialMaster, commands: hundredTimes("GET {t}c%d")},
		{name: "cluster 100 SET", dial: dialMaster, commands: hundredTimes("SET {t}c%d 1"), rounds: 1, entries: 1},
		{name: "cluster DBSIZE", dial: dialMaster, commands: "DBSIZE"},
		{name: "cluster questions", dial: dialMaster, commands: "INFO ; ROLE ; CLUSTER SLOTS ; CLUSTER NODES ; CLUSTER SHARDS"},
		{name: "plain questions", commands: "INFO ; ROLE ; CLUSTER SLOTS ; CLUSTER NODES ; CLUSTER SHARDS"},
	}
}
