package admin

import (
	"maps"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

// asUser returns a shell in which a user with a secret works.
func asUser(s *clitest.Shell, name, secret string) *clitest.Shell {
	env := maps.Clone(s.Env)
	env["RINGRAFT_USER"], env["RINGRAFT_SECRET"] = name, secret
	return &clitest.Shell{Cluster: s.Cluster, Env: env}
}

// TestUsersDoWhatTheyMay: the first user ends that everybody may do everything. Changes take effect at once. Secrets change over without
// a time in which none is valid.
func TestUsersDoWhatTheyMay(t *testing.T) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{Nodes: 3})
	s := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": strings.Join(cluster.Endpoints(), ",")}}
	s.Put(t, "", "shop:1", "x")
	s.Run(t, "user", "list").Check(t, console.ExitDone, "", "there are no users")
	s.Run(t, "user", "add", "shop", "--writes", "shop:").Check(t, console.ExitUsage, "", "administrator")
	secret := func(s *clitest.Shell, args ...string) string {
		t.Helper()
		o := s.Run(t, append([]string{"user"}, args...)...)
		if o.Code != console.ExitDone || !strings.HasPrefix(o.Out, "rr_") {
			t.Fatalf("user %q: %+v", args, o)
		}
		return strings.TrimSpace(o.Out)
	}
	ops := asUser(s, "ops", secret(s, "add", "ops", "--may", "admin"))
	s.Run(t, "get", "shop:1").Check(t, console.ExitFailed, "", "log in first")
	wrong, _ := access.NewSecret() // a password would need the slow hash
	asUser(s, "ops", wrong).Run(t, "get", "shop:1").Check(t, console.ExitFailed, "", "wrong name or secret")
	first := secret(ops, "add", "shop", "--writes", "shop:", "--reads", "news:", "--may", "scan")
	shop := asUser(s, "shop", first)
	shop.Run(t, "get", "shop:1").Check(t, console.ExitDone, "x", "")
	shop.Run(t, "set", "shop:1", "y").Check(t, console.ExitDone, "version 2\n", "")
	shop.Run(t, "set", "news:1", "y").Check(t, console.ExitFailed, "", "may not write")
	shop.Run(t, "get", "other").Check(t, console.ExitFailed, "", "may not read")
	if o := shop.Run(t, "export", "--prefix", "shop:"); o.Code != console.ExitDone || !strings.Contains(o.Out, `"shop:1"`) {
		t.Errorf("export of the user's own keys: %+v", o)
	}
	shop.Run(t, "cluster", "config", "set", "max-bytes", "1GiB").Check(t, console.ExitFailed, "", "ability admin")
	shop.Run(t, "user", "list").Check(t, console.ExitFailed, "", "ability admin")
	ops.Run(t, "user", "add", "shop").Check(t, console.ExitCondition, "", "exists")

	second := secret(ops, "secret", "shop")
	shop.Run(t, "get", "shop:1").Check(t, console.ExitDone, "y", "")
	asUser(s, "shop", second).Run(t, "get", "shop:1").Check(t, console.ExitDone, "y", "")
	third := secret(ops, "secret", "shop", "--revoke")
	for _, old := range []string{first, second} {
		asUser(s, "shop", old).Run(t, "get", "shop:1").Check(t, console.ExitFailed, "", "wrong name or secret")
	}
	shop = asUser(s, "shop", third)
	ops.Run(t, "user", "set", "shop", "--reads", "shop:").Check(t, console.ExitDone, "", "")
	shop.Run(t, "set", "shop:1", "z").Check(t, console.ExitFailed, "", "may not write")
	ops.Run(t, "user", "set", "shop", "--reads", "shop:", "--max-connections", "20", "--max-memory", "8MiB", "--max-rate", "500", "--max-script-ms", "100").Check(t, console.ExitDone, "", "")
	ops.Run(t, "user", "limit", "shop").Check(t, console.ExitUsage, "", "name a limit")
	ops.Run(t, "user", "limit", "shop", "--max-memory", "much").Check(t, console.ExitUsage, "", "--max-memory")
	ops.Run(t, "user", "limit", "shop", "--max-connections", "30").Check(t, console.ExitDone, "", "")
	shop.Run(t, "get", "shop:1").Check(t, console.ExitDone, "y", "")
	if o := ops.Run(t, "user", "list"); !strings.Contains(o.Out, "30 connections, 8MiB, 500/s, scripts 100 ms/s") {
		t.Errorf("the users are %s", o.Out)
	}
	ops.Run(t, "user", "set", "ops", "--may", "admin", "--max-rate", "5").Check(t, console.ExitUsage, "", "has no limits")
	ops.Run(t, "user", "set", "shop", "--off").Check(t, console.ExitDone, "", "has lost a limit")
	shop.Run(t, "get", "shop:1").Check(t, console.ExitFailed, "", "wrong name or secret")
	ops.Run(t, "user", "set", "news", "--writes", "news:").Check(t, console.ExitNotFound, "", "not found")
	for range 2 {
		ops.Run(t, "user", "set", "news", "--writes", "news:", "--create").Check(t, console.ExitDone, "", "")
	}
	asUser(s, "news", secret(ops, "secret", "news")).Run(t, "set", "news:1", "x").Check(t, console.ExitDone, "version 1\n", "")
	ops.Run(t, "user", "remove", "news").Check(t, console.ExitDone, "", "")
	ops.Run(t, "user", "remove", "ops").Check(t, console.ExitUsage, "", "administrator")
	ops.Run(t, "user", "remove", "shop").Check(t, console.ExitDone, "", "")
	ops.Run(t, "user", "list").Check(t, console.ExitDone, "USER  MAY    READS  WRITES  LIMITS\nops   admin                 \n", "")
}

func TestAStrayCommaDoesNotGrantAllKeys(t *testing.T) {
	t.Parallel()
	clitest.NewShell(t).Run(t, "user", "add", "ops", "--may", "admin", "--writes", "shop:,").Check(t, console.ExitUsage, "", "empty prefix")
}

func TestASecretThatMayBeValidIsPrinted(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Disturb(op.CodeChangeUser, proxy.Fault{Err: op.UnknownOutcome("who knows")})
	if o := s.Run(t, "user", "add", "ops", "--may", "admin"); o.Code != console.ExitUnknown || !strings.HasPrefix(o.Out, "rr_") {
		t.Errorf("%+v; want an unknown outcome, and the secret", o)
	}
}

func TestUserSetKeepsATenantsRulesOrSaysThatItDoesNot(t *testing.T) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{})
	secret, _ := access.NewSecret()
	ops := asUser(&clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": cluster.Endpoints()[0]}}, "default", secret)
	redis := redisconn.Dial(t, cluster.Redis()[0])
	redis.Must(t, "CONFIG", "SET", "requirepass", secret)
	redis.Must(t, "ACL", "SETUSER", "shop", "on", "~*", "&shop:*", "+@all", "-keys", "db=15")
	before := ops.Run(t, "user", "list", "-o", "json").Out
	ops.Run(t, "user", "set", "shop", "--writes", "*", "--off").Check(t, console.ExitDone, "", "")
	ops.Run(t, "user", "set", "shop", "--writes", "*").Check(t, console.ExitDone, "", "enabled again")
	ops.Run(t, "user", "list", "-o", "json").Check(t, console.ExitDone, before, "has database 15")
	ops.Run(t, "user", "set", "shop", "--writes", "*").Check(t, console.ExitDone, "", "no longer limited to its databases")
}
