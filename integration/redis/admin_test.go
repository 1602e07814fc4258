package redis

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

func TestAdministrationAnswersAsRedis(t *testing.T) {
	t.Parallel()
	theirs := startRedisServer(t)
	ours := redisconn.Dial(t, livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP)
	for _, line := range []string{
		"SAVE x", "SHUTDOWN x", "SHUTDOWN SAVE NOSAVE", "SHUTDOWN ABORT NOW", "SHUTDOWN abort", "MULTI", "SAVE", "SHUTDOWN", "EXEC",
		"CLIENT PAUSE", "CLIENT PAUSE x", "CLIENT PAUSE -1", "CLIENT PAUSE 9223372036854775807", "CLIENT PAUSE x READ", "CLIENT PAUSE 1 ALL x",
		"CLIENT PAUSE 0", "CLIENT PAUSE 1", "PING", "CLIENT PAUSE 600000 write", "GET k", "CLIENT UNPAUSE x", "CLIENT UNPAUSE", "SET k v",
		"ACL GETUSER", "ACL GETUSER nobody", "ACL GETUSER default",
		"CONFIG SET requirepass pw", "GET k", "ACL WHOAMI", "AUTH wrong", "AUTH pw", "CONFIG SET requirepass ", "ACL GETUSER default",
		"ACL SETUSER u on nopass ~a* %R~b* &c +get", "ACL GETUSER u",
	} {
		args := strings.Split(line, " ")
		got := ours.Must(t, args...)
		want := theirs.Must(t, args...)
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
