package redis

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// isWait reports whether a command is in @blocking only in Redis. Users of earlier releases with -@blocking must keep it.
func isWait(name string) bool { return name == "wait" || name == "waitaof" }

// TestRedisCommandsExistOrAreListedAsMissing, and are in the ACL categories that Redis has them in.
func TestRedisCommandsExistOrAreListedAsMissing(t *testing.T) {
	t.Parallel()
	theirs, ours := startRedisServer(t), redisconn.Dial(t, livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP)
	names := func(c *redisconn.Conn, args ...string) []string {
		return slices.DeleteFunc(strings.Fields(c.Must(t, args...)), func(line string) bool { return line[0] == '*' || line[0] == '$' })
	}
	all := names(theirs, "COMMAND", "LIST")
	for _, name := range all {
		// A rule can name the commands that exist, and those of the list. The last word fails, so no user is made.
		if got := ours.Must(t, "ACL", "SETUSER", "u", "-"+name, "stop"); !strings.Contains(got, "'stop'") {
			t.Errorf("%s: add it to the missing commands in docs/reference/redis-commands.md and server/resp/internal/admin/missing.go: %q", name, got)
		}
	}
	served := append(names(ours, "ACL", "CAT", "fast"), names(ours, "ACL", "CAT", "slow")...)
	for _, category := range names(theirs, "ACL", "CAT") {
		here, there := names(ours, "ACL", "CAT", category), names(theirs, "ACL", "CAT", category)
		for _, name := range served {
			want := slices.Contains(there, name) && (category != "blocking" || !isWait(name))
			if got := slices.Contains(here, name); got != want && slices.Contains(all, name) {
				t.Errorf("%s is in @%s: %v, in Redis: %v", name, category, got, want)
			}
		}
	}
}

func TestRunbooksCanTuneANode(t *testing.T) {
	t.Parallel()
	conn := dialPatiently(t, livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP)
	conn.must("CONFIG", "SET", "appendonly", "no", "save", "", "maxmemory-samples", 10)
	conn.must("MEMORY", "PURGE")
	_, err := conn.Do("CONFIG", "SET", "timeout", 5, "no-such-directive", 1)
	if got := conn.names("CONFIG", "GET", "timeout"); err == nil || got[1] != "0" {
		t.Errorf("got %v and %v, want a refusal that changes nothing", err, got)
	}
}
