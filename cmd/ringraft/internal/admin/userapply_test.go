package admin

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/auth/access"
)

func TestApplyChangesOnlyWhatTheFileNames(t *testing.T) {
	t.Parallel()
	s := clitest.NewDirectShell(t)
	ops := asUser(s, "ops", strings.TrimSpace(s.Run(t, "user", "add", "ops", "--may", "admin").Out))
	ops.Env["OLD"], _ = access.NewSecret()
	ops.Env["NEW"] = "a chosen password"
	apply := func(user, want string, warning ...string) {
		t.Helper()
		for _, message := range []string{strings.Join(warning, ""), ""} {
			ops.RunWith(t, `{"users": [`+user+`]}`, "user", "apply", "-").Check(t, console.ExitDone, "", message)
			got := strings.Join(strings.Fields(ops.Run(t, "user", "list").Out), " ")
			if got != "USER MAY READS WRITES LIMITS ops admin"+want {
				t.Fatalf("after %s, the users are %q; want ops and %q", user, got, want)
			}
		}
	}
	apply(`{"name": "shop", "writes": "a:", "password_variable": "OLD"}`, ` shop "a:"* "a:"*`)
	ops.Run(t, "user", "set", "shop", "--reads", "b:", "--max-rate", "100", "--off").Check(t, console.ExitDone, "", "")
	apply(`{"name": "shop", "writes": "a:"}`, ` shop (off) "a:"* "b:"* "a:"* 100/s`)
	apply(`{"name": "shop", "off": false, "reads": "", "max_rate": 0, "max_memory": "8MiB", "max_connections": 20, "max_script_ms": 7}`,
		` shop "a:"* "a:"* 20 connections, 8MiB, scripts 7 ms/s`, "has lost a limit")
	asUser(s, "shop", ops.Env["OLD"]).Put(t, "", "a:1", "x")

	apply(`{"name": "shop", "may": "admin", "writes": "", "password_variable": "NEW"}`, " shop admin", "has lost a limit")
	asUser(s, "shop", ops.Env["OLD"]).Run(t, "get", "a:1").Check(t, console.ExitFailed, "", "wrong name or secret")
	asUser(s, "shop", ops.Env["NEW"]).Run(t, "get", "a:1").Check(t, console.ExitDone, "x", "")

	for fields, cause := range map[string]string{
		`"writes": "a:,"`:               "empty prefix",
		`"may": "fly"`:                  "not an ability",
		`"may": "admin", "max_rate": 1`: "has no limits",
		`"max_memory": "much"`:          "max_memory",
		`"password_variable": "UNSET"`:  "$UNSET",
		`"off": null`:                   "off",
		`"disabled": true`:              "disabled",
	} {
		ops.RunWith(t, `{"users": [{"name": "valid"}, {"name": "b", `+fields+`}]}`, "user", "apply", "-").Check(t, console.ExitUsage, "", cause)
	}
	apply(`{"name": "shop", "remove": true}`, "")
}

func TestApplyKeepsACLRules(t *testing.T) {
	t.Parallel()
	old := access.Account{Name: "shop", Rights: access.Rights{
		Grants: []access.Grant{{Prefix: "a:", Read: true, Write: true}}, Commands: []string{"+@all", "-keys"}, Databases: []int{5}, OwnDatabases: true,
	}}
	got, err := userPatch{Name: "shop", Writes: new("a:")}.applyTo(old)
	if err != nil || !got.Same(old) {
		t.Errorf("got %+v, %v; want %+v", got, err, old)
	}
}
