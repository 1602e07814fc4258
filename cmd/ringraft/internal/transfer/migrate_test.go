package transfer_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport/certs"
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

func TestBadSourcesAreRefusedWithoutTheirPasswords(t *testing.T) {
	t.Parallel()
	urls := strings.NewReplacer("A", "redis://:hunter2@a.invalid", "B", "redis://:hunter2@b.invalid")
	for line, message := range map[string]string{
		"follow A B": "its own database", "verify 1=A B": "its own database", "check 1=A 1=B": "both a.invalid:6379 and b.invalid:6379",
		"follow 1=A 2=A/0": "named twice", "follow 1024=A": "0 to 1023", "follow A/3": "DB=URL", "follow x=A": "the URL must be",
		"follow 1=A/x": "the URL must be", "back 0=A 1=B": "once for each",
	} {
		o := clitest.Invocation{}.Run(t, strings.Fields("migrate "+urls.Replace(line))...)
		o.Check(t, console.ExitUsage, "", message)
		if strings.Contains(o.Err, "hunter2") {
			t.Errorf("%s shows the password: %s", line, o.Err)
		}
	}
}

// TestEachSourceHasItsOwnPassword uses a node as the server. check recognizes that only after the login has succeeded.
func TestEachSourceHasItsOwnPassword(t *testing.T) {
	t.Parallel()
	node := clitest.StartNode(t, server.Config{Redis: "127.0.0.1:0", RequirePass: "right"})
	shell := clitest.Invocation{Env: map[string]string{"REDISCLI_AUTH": "wrong", "REDISCLI_AUTH_1": "right"}}
	shell.Run(t, "migrate", "check", "1="+node.Redis()).Check(t, 1, "", "is a node of Ringraft")
	shell.Run(t, "migrate", "check", "2=redis://:right@"+node.Redis()).Check(t, 1, "", "is a node of Ringraft")
	shell.Run(t, "migrate", "check", "2="+node.Redis()).Check(t, 1, "", "WRONGPASS")
}

func TestRedisPortMayHaveOtherTLSThanTheCluster(t *testing.T) {
	t.Parallel()
	own := issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour, "127.0.0.1")
	company := issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour, "127.0.0.1")
	for flag, cfg := range map[string]server.Config{
		"--resp-tls=off": {RedisTLS: "off"},
		"--resp-ca=" + filepath.Join(company, "ca.crt"): {RedisCert: filepath.Join(company, "tls.crt"), RedisKey: filepath.Join(company, "tls.key")},
	} {
		cfg.Certs = own
		cfg.Redis = "127.0.0.1:0"
		node := clitest.StartNode(t, cfg)
		shell := clitest.Invocation{Stdin: "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n", Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_CERTS": own}}
		if o := shell.Run(t, "import", "-", flag); o.Code != 0 {
			t.Errorf("import %s: %s", flag, o.Err)
		}
		shell.Run(t, "get", "k").Check(t, 0, "1", "")
		shell.Run(t, "migrate", "status", flag).Check(t, 1, "", "no migration")
	}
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
	s.Run(t, "migrate", "abort").Check(t, 1, "", "an import is unfinished")
	s.Run(t, "migrate", "finish", "--force").Check(t, 0, "finished: clients can use the cluster\n", "the data may be incomplete")
	wantShown(false)
}
