package redis

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/livecluster"
	"github.com/ringraft/ringraft/internal/testkit/redisconn"
)

// newerCommands came with Redis 7.2 and 7.4. The Redis of the tests has all older ones.
const newerCommands = `waitaof client|no-touch client|setinfo cluster|myshardid
	hexpire hpexpire hexpireat hpexpireat httl hpttl hexpiretime hpexpiretime hpersist`

// TestRedisCommandsExistOrAreListedAsMissing, and are in the ACL categories that Redis has them in.
func TestRedisCommandsExistOrAreListedAsMissing(t *testing.T) {
	t.Parallel()
	theirs, ours := startRedisServer(t), redisconn.Dial(t, livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP)
	names := func(c *redisconn.Conn, args ...string) []string {
		return slices.DeleteFunc(strings.Fields(c.Must(t, args...)), func(line string) bool { return line[0] == '*' || line[0] == '$' })
	}
	all := names(theirs, "COMMAND", "LIST")
	for _, name := range append(strings.Fields(newerCommands), all...) {
		// A rule can name the commands that exist, and those of the list. The last word fails, so no user is made.
		if got := ours.Must(t, "ACL", "SETUSER", "u", "-"+name, "stop"); !strings.Contains(got, "'stop'") {
			t.Errorf("%s: add it to the missing commands in docs/reference/redis-commands.md and transport/resp/internal/admin/missing.go: %q", name, got)
		}
	}
	served := append(names(ours, "ACL", "CAT", "fast"), names(ours, "ACL", "CAT", "slow")...)
	for _, category := range names(theirs, "ACL", "CAT") {
		here, there := names(ours, "ACL", "CAT", category), names(theirs, "ACL", "CAT", category)
		for _, name := range served {
			if got, want := slices.Contains(here, name), slices.Contains(there, name); got != want && slices.Contains(all, name) {
				t.Errorf("%s is in @%s: %v, in Redis: %v", name, category, got, want)
			}
		}
	}
}
