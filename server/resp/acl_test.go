package resp

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// TestConnectionsShowTheirUsers, and can be ended by them.
func TestConnectionsShowTheirUsers(t *testing.T) {
	t.Parallel()
	users, secrets := access.NewDirectory(), map[string]string{}
	var accounts []access.Account
	for _, name := range []string{"ops", "shop"} {
		text, kept := access.NewSecret()
		secrets[name] = text
		accounts = append(accounts, access.Account{Name: name, Secrets: []access.Secret{kept}, Rights: access.Rights{May: access.Admin}})
	}
	users.Set(accounts)
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: users})
	ops, shop := dial(t, address), dial(t, address)
	ops.want("AUTH ops "+secrets["ops"], "+OK")
	shop.want("AUTH shop "+secrets["shop"], "+OK")
	if list := ops.do("CLIENT LIST"); !strings.Contains(list, " user=ops ") || !strings.Contains(list, " user=shop ") {
		t.Errorf("the connections are shown as %s", list)
	}
	ops.want("CLIENT KILL USER shop", ":1")
	shop.ended()
	ops.want("RESET", "+RESET")
	ops.want("AUTH shop "+secrets["shop"], "+OK")
	ops.want("CLIENT KILL USER ops", ":0")
}

// TestACLLogShowsWhoWasRefused, once for equal attempts. Only administrators see it.
func TestACLLogShowsWhoWasRefused(t *testing.T) {
	t.Parallel()
	users := access.NewDirectory()
	opsSecret, ops := access.NewSecret()
	shopSecret, shop := access.NewSecret()
	users.Set([]access.Account{
		{Name: "ops", Secrets: []access.Secret{ops}, Rights: access.Rights{May: access.Admin}},
		{Name: "shop", Secrets: []access.Secret{shop}, Rights: access.Rights{Grants: []access.Grant{{Prefix: "shop:", Read: true}}}},
	})
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: users})
	admin, c := dial(t, address), dial(t, address)
	admin.want("AUTH ops "+opsSecret, "+OK")
	c.do("AUTH shop " + opsSecret)
	c.want("AUTH shop "+shopSecret, "+OK")
	for range 3 {
		c.do("MGET shop:1 bank:1")
	}
	c.do("CONFIG SET max-bytes 1GiB")
	c.do("PUBLISH news x")
	if got := c.do("ACL LOG"); !strings.HasPrefix(got, "-NOPERM") {
		t.Errorf("a user sees the log: %s", got)
	}
	log := admin.do("ACL LOG 100")
	for _, want := range []string{
		"count :1 reason auth context toplevel object AUTH username shop", "count :3 reason key context toplevel object bank:1 username shop",
		"count :1 reason command context toplevel object config username shop", "count :1 reason channel context toplevel object news username shop",
	} {
		if !strings.Contains(log, want) {
			t.Errorf("%s: not in %s", want, log)
		}
	}
	admin.want("ACL LOG RESET", "+OK")
	admin.want("ACL LOG", "[]")
}

// TestTheExecutorReadsNothingForAUserWhoMayOnlyWrite, although it reads with the rights of the node.
func TestTheExecutorReadsNothingForAUserWhoMayOnlyWrite(t *testing.T) {
	t.Parallel()
	users := access.NewDirectory()
	secret, kept := access.NewSecret()
	users.Set([]access.Account{{Name: "u", Secrets: []access.Secret{kept}, Rights: access.Rights{Grants: []access.Grant{{Prefix: "k", Write: true}}}}})
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: users})
	c := dial(t, address)
	c.want("AUTH u "+secret, "+OK")
	c.want("SET k hidden", "+OK")
	c.want("SET k new GET", "-NOPERM the user u may not read the key")
}

func TestAFailedLoginCountsOnce(t *testing.T) {
	t.Parallel()
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: "u"}})
	s, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: users})
	dial(t, address).want("AUTH u wrong", "-"+string(errWrongPass))
	if n := s.stats.Errors.Total.Load(); n != 1 {
		t.Errorf("%d errors, want 1", n)
	}
}

// connectShop returns a connection of a user who may run scripts, and use the keys that begin with shop:.
func connectShop(t *testing.T, node Node) (*Server, *testClient) {
	t.Helper()
	users := access.NewDirectory()
	text, kept := access.NewSecret()
	rights := access.Rights{May: access.Script, Grants: []access.Grant{{Prefix: "shop:", Read: true, Write: true}}}
	users.Set([]access.Account{{Name: "shop", Secrets: []access.Secret{kept}, Rights: rights}})
	s, address := startServer(t, ServerConfig{Node: node, Users: users})
	c := dial(t, address)
	c.want("AUTH shop "+text, "+OK")
	return s, c
}

func TestAScriptCanAskWhatItsUserMayDo(t *testing.T) {
	t.Parallel()
	_, c := connectShop(t, newTestNode(t))
	for command, want := range map[string]string{"set shop:k v": ":1", "get other": "nil", "slowlog len": "nil", "keys *": "nil"} {
		c.want("EVAL return(redis.acl_check_cmd(unpack(ARGV))) 0 "+command, want)
	}
}

func TestAUserWithAPrefixChangesLargeCollectionsInScripts(t *testing.T) {
	t.Parallel()
	_, c := connectShop(t, newTestNode(t))
	c.want("RPUSH shop:l"+strings.Repeat(" element", 2000), ":2000")
	c.wantEval("element", `return redis.call("lpop", "shop:l")`, "0")
}
