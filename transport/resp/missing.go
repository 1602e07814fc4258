package resp

import (
	"slices"
	"strings"
)

// missingCommands are those of Redis 7.4 that this server lacks. Rules from its ACL may name them, as in -debug. Tests compare them
// with the list in docs/redis.md, and that with Redis.
const missingCommands = `debug`

func isMissing(fullName string) bool {
	return slices.Contains(strings.Fields(missingCommands), fullName)
}
