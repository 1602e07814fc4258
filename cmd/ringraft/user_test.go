package main

import (
	"maps"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/server"
)

// as returns a shell in which a user with a secret works.
func (s *shell) as(name, secret string) *shell {
	env := maps.Clone(s.env)
	env["RINGRAFT_USER"], env["RINGRAFT_SECRET"] = name, secret
	return &shell{s.cluster, env}
}

// TestUsersDoWhatTheyMay: the first user ends that everybody may do everything. Changes take effect at once. Secrets change over without
// a time in which none is valid.
func TestUsersDoWhatTheyMay(t *testing.T) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{Nodes: 3})
	s := &shell{env: map[string]string{"RINGRAFT_ENDPOINTS": strings.Join(cluster.Endpoints(), ",")}}
	s.put(t, "", "shop:1", "x")
	s.run(t, "user", "list").check(t, exitDone, "", "there are no users")
	s.run(t, "user", "add", "shop", "--writes", "shop:").check(t, exitUsage, "", "administrator")
	secret := func(s *shell, args ...string) string {
		t.Helper()
		o := s.run(t, append([]string{"user"}, args...)...)
		if o.code != exitDone || !strings.HasPrefix(o.out, "rr_") {
			t.Fatalf("user %q: %+v", args, o)
		}
		return strings.TrimSpace(o.out)
	}
	ops := s.as("ops", secret(s, "add", "ops", "--may", "admin"))
	s.run(t, "get", "shop:1").check(t, exitFailed, "", "log in first")
	wrong, _ := access.NewSecret() // a password would need the slow hash
	s.as("ops", wrong).run(t, "get", "shop:1").check(t, exitFailed, "", "wrong name or secret")
	first := secret(ops, "add", "shop", "--writes", "shop:", "--reads", "news:", "--may", "scan")
	shop := s.as("shop", first)
	shop.run(t, "get", "shop:1").check(t, exitDone, "x", "")
	shop.run(t, "set", "shop:1", "y").check(t, exitDone, "version 2\n", "")
	shop.run(t, "set", "news:1", "y").check(t, exitFailed, "", "may not write")
	shop.run(t, "get", "other").check(t, exitFailed, "", "may not read")
	if o := shop.run(t, "export", "--prefix", "shop:"); o.code != exitDone || !strings.Contains(o.out, `"shop:1"`) {
		t.Errorf("export of the user's own keys: %+v", o)
	}
	shop.run(t, "cluster", "config", "set", "max-bytes", "1GiB").check(t, exitFailed, "", "ability admin")
	shop.run(t, "user", "list").check(t, exitFailed, "", "ability admin")
	ops.run(t, "user", "add", "shop").check(t, exitCondition, "", "exists")

	second := secret(ops, "secret", "shop")
	shop.run(t, "get", "shop:1").check(t, exitDone, "y", "")
	s.as("shop", second).run(t, "get", "shop:1").check(t, exitDone, "y", "")
	third := secret(ops, "secret", "shop", "--revoke")
	for _, old := range []string{first, second} {
		s.as("shop", old).run(t, "get", "shop:1").check(t, exitFailed, "", "wrong name or secret")
	}
	shop = s.as("shop", third)
	ops.run(t, "user", "set", "shop", "--reads", "shop:").check(t, exitDone, "", "")
	shop.run(t, "set", "shop:1", "z").check(t, exitFailed, "", "may not write")
	ops.run(t, "user", "set", "shop", "--reads", "shop:", "--max-connections", "20", "--max-memory", "8MiB", "--max-rate", "500", "--max-script-ms", "100").check(t, exitDone, "", "")
	if o := ops.run(t, "user", "list"); !strings.Contains(o.out, "20 connections, 8MiB, 500/s, scripts 100 ms/s") {
		t.Errorf("the users are %s", o.out)
	}
	ops.run(t, "user", "set", "ops", "--may", "admin", "--max-rate", "5").check(t, exitUsage, "", "has no limits")
	ops.run(t, "user", "set", "shop", "--off").check(t, exitDone, "", "")
	shop.run(t, "get", "shop:1").check(t, exitFailed, "", "wrong name or secret")
	ops.run(t, "user", "set", "news", "--writes", "news:").check(t, exitNotFound, "", "not found")
	for range 2 {
		ops.run(t, "user", "set", "news", "--writes", "news:", "--create").check(t, exitDone, "", "")
	}
	s.as("news", secret(ops, "secret", "news")).run(t, "set", "news:1", "x").check(t, exitDone, "version 1\n", "")
	ops.run(t, "user", "remove", "news").check(t, exitDone, "", "")
	ops.run(t, "user", "remove", "ops").check(t, exitUsage, "", "administrator")
	ops.run(t, "user", "remove", "shop").check(t, exitDone, "", "")
	ops.run(t, "user", "list").check(t, exitDone, "USER  MAY    READS  WRITES  LIMITS\nops   admin                 \n", "")
}

func TestAStrayCommaDoesNotGrantAllKeys(t *testing.T) {
	t.Parallel()
	newShell(t).run(t, "user", "add", "ops", "--may", "admin", "--writes", "shop:,").check(t, exitUsage, "", "empty prefix")
}

func TestASecretThatMayBeValidIsPrinted(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.disturb(op.CodeChangeUser, proxy.Fault{Err: op.UnknownOutcome("who knows")})
	if o := s.run(t, "user", "add", "ops", "--may", "admin"); o.code != exitUnknown || !strings.HasPrefix(o.out, "rr_") {
		t.Errorf("%+v; want an unknown outcome, and the secret", o)
	}
}
