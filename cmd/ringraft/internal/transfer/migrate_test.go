package transfer_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/internal/testkit/issuer"
	"github.com/ringraft/ringraft/server"
)

// TestFlagsForTheCertificateOfRedis uses a node as the server. check recognizes that only after the handshake has succeeded.
func TestFlagsForTheCertificateOfRedis(t *testing.T) {
	t.Parallel()
	dir := issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour, "redis.example")
	node := clitest.StartNode(t, server.Config{Certs: dir, Redis: "127.0.0.1:0"})
	check := func(message string, flags ...string) {
		t.Helper()
		args := append([]string{"migrate", "check", "rediss://" + node.Redis()}, flags...)
		clitest.Invocation{}.Run(t, args...).Check(t, 1, "", message)
	}
	authority := "--redis-cacert=" + filepath.Join(dir, "ca.crt")
	check("not other.example; for Redis, --redis-sni", authority, "--redis-sni", "other.example")
	check("unknown authority", "--redis-sni", "redis.example")
	check("is a node of Ringraft", authority, "--redis-sni", "redis.example")
	check("is a node of Ringraft", "--redis-insecure")
	clitest.Invocation{}.Run(t, "migrate", "check", node.Redis(), "--redis-insecure").Check(t, console.ExitUsage, "", "rediss://")
}

func TestUnfinishedMoveShowsInStatusAndDoctor(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	wantShown := func(want bool) {
		t.Helper()
		for _, args := range [][]string{{"cluster", "status"}, {"doctor"}} {
			o := s.Run(t, args...)
			if shown := strings.Contains(o.Out, "migration from Redis is unfinished"); shown != want || o.Code != 0 {
				t.Errorf("%s: exit code %d, %q; want the migration shown: %v", args, o.Code, o.Out, want)
			}
		}
	}
	wantShown(false)
	const failing = "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n*2\r\n$4\r\nLPOP\r\n$1\r\nk\r\n"
	s.RunWith(t, failing, "import", "-").Check(t, 1, "", "WRONGTYPE")
	wantShown(true)
	s.Run(t, "migrate", "finish", "--force").Check(t, 0, "finished: clients can use the cluster\n", "the data may be incomplete")
	wantShown(false)
}
