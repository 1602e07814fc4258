package transfer_test

import (
	"path/filepath"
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
