package admin

import (
	"slices"
	"strings"
)

// MissingCommands are those of Redis 7.4 that this server lacks. Rules from its ACL may name them, as in -debug. Tests compare them
// with the list in docs/reference/redis-commands.md, and with Redis.
const MissingCommands = `
	bgrewriteaof cluster|addslots cluster|addslotsrange
	cluster|bumpepoch cluster|count-failure-reports cluster|delslots cluster|delslotsrange
	cluster|failover cluster|flushslots cluster|forget cluster|links cluster|meet
	cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot
	debug failover latency|graph lolwut memory|malloc-stats migrate
	module|load module|loadex module|unload pfdebug pfselftest psync replicaof script|debug slaveof`

func isMissing(fullName string) bool {
	return slices.Contains(strings.Fields(MissingCommands), fullName)
}
