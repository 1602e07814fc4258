package resp

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// tenancy is a server with the user site, who has one database. Its neighbours 0 and 3 have the key secret.
type tenancy struct {
	*testing.T
	node  *testNode
	addr  string
	db    int
	admin *testClient
}

// wantSecrets checks that the keys in databases 0 and 3 are still there.
func (x tenancy) wantSecrets() {
	x.Helper()
	x.admin.want("EXISTS secret", ":1")
	x.admin.want("EVAL redis.call('select',3)return(redis.call('exists','secret')) 0", ":1")
}

func forEachTenancy(t *testing.T, test func(tenancy)) {
	t.Parallel()
	for db, rule := range map[int]string{5: "-select +select|5", 700: "db=700"} {
		t.Run(rule, func(t *testing.T) {
			x := tenancy{T: t, node: newTestNode(t), db: db}
			x.node.look = func(op.Lookup) bool { return true }
			changeAndWait(t, x.node, clusterop.SetConfig{Name: "databases", Value: "1024"})
			_, x.addr = startServer(t, ServerConfig{Node: x.node, Users: x.node.Users()})
			x.admin = dial(t, x.addr)
			for _, line := range []string{
				"SELECT 3", "SET secret 1", "SELECT 0", "SET secret 1", "ACL SETUSER ops on nopass ~* &* +@all", "AUTH ops x", "ACL SETUSER site on nopass ~* &* +@all " + rule,
			} {
				x.admin.want(line, "+OK")
			}
			test(x)
		})
	}
}

// connect returns a connection of site in its database.
func (x tenancy) connect() *testClient {
	c := dial(x.T, x.addr)
	c.want("AUTH site x", "+OK")
	c.want(fmt.Sprint("SELECT ", x.db), "+OK")
	return c
}

func (x tenancy) key(name string) string { return string(database.Key(x.db, []byte(name))) }

// The checks of keys do not cover these commands. Before you add one, make sure that it neither shows nor changes another database.
const (
	// inAnyDatabase are those that a tenant may send before its SELECT.
	inAnyDatabase = `acl|cat acl|genpass acl|whoami asking auth client|caching client|capa client|getname client|getredir client|id client|info
		client|kill client|list client|no-evict client|no-touch client|reply client|setinfo client|setname client|tracking client|trackinginfo
		client|unblock cluster|countkeysinslot cluster|getkeysinslot cluster|info cluster|keyslot cluster|myid cluster|myshardid cluster|nodes
		cluster|replicas cluster|shards cluster|slaves cluster|slots command|count command|docs command|getkeys command|getkeysandflags
		command|info command|list
		config|get discard echo exec function|dump function|kill function|list function|stats hello info lastsave module|list multi ping
		psubscribe publish pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe quit readmode
		readonly readwrite reset role script|exists script|kill script|load spublish ssubscribe subscribe sunsubscribe time unsubscribe unwatch
		wait waitaof writeorder`
	// inOwnDatabase find their keys by themselves.
	inOwnDatabase = `copy dbsize flushdb georadius georadiusbymember keys move randomkey scan sort sort_ro`
)

func TestEveryCommandIsRefusedToATenantOrKnownToStayInItsDatabase(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		outside := dial(x.T, x.addr)
		outside.want("AUTH site x", "+OK")
		inside := x.connect()
		catalog := catalogOf(commandTable())
		for _, name := range catalog.FullNames() {
			if slices.Contains(strings.Fields(inAnyDatabase), name) {
				continue
			}
			q := catalog.RequestFor(name)
			line := strings.ReplaceAll(name, "|", " ") + strings.Repeat(" 3", max(0, max(q.Arity, -q.Arity)-1-len(q.Args)))
			outside.wantPrefix(line, "-NOPERM")
			namesItsKeys := q.HasKeys() && !q.Has(command.HiddenKeys)
			if !namesItsKeys && !slices.Contains(strings.Fields(inOwnDatabase), name) {
				inside.wantPrefix(line, "-NOPERM")
			}
		}
	})
}

func TestATenantReachesNoOtherDatabase(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		const script = "EVAL return(redis.pcall(unpack(ARGV))) 0 "
		c := x.connect()
		c.want("RPUSH l secret", ":1")
		for _, line := range []string{
			"SELECT 0", "MOVE l 3", "COPY l l DB 0", "ACL SETUSER site alldbs", "CONFIG SET requirepass x", script + "select 3", script + "move l 0",
			script + "slowlog get", "SUBSCRIBE __keyevent@3__:set", "PSUBSCRIBE __keyspace@0__:*", "PUBLISH __keyevent@3__:expired k",
		} {
			c.wantPrefix(line, "-NOPERM")
		}
		for line, want := range map[string]string{
			"GET @db3:secret": "nil", "SORT l BY nosort GET @db3:* GET *": "[nil nil]", "KEYS *": "[l]", "RANDOMKEY": "l", "DBSIZE": ":1",
			"EVAL redis.pcall('select',3)return(redis.call('get',KEYS[1])) 1 secret": "nil", "CLIENT KILL USER ops": ":0",
			"CLUSTER GETKEYSINSLOT " + c.do("CLUSTER KEYSLOT secret")[1:] + " 9": "[]",
		} {
			c.want(line, want)
		}
		c.wantPrefix("CLIENT TRACKING ON REDIRECT "+x.admin.do("CLIENT ID")[1:], "-ERR")
		if got := c.transaction("SELECT 3", "DEL secret"); !strings.HasPrefix(got, "-EXECABORT") {
			x.Errorf("SELECT in MULTI: %s", got)
		}
		if got := c.do("INFO keyspace") + c.do("CLIENT LIST"); strings.Contains(got, "db3") || strings.Contains(got, "user=ops") {
			x.Errorf("the tenant sees others: %s", got)
		}
		for _, lines := range []string{"RESET,AUTH site x", "AUTH ops x,SELECT 3,HELLO 2 AUTH site x"} {
			for line := range strings.SplitSeq(lines, ",") {
				c.do(line)
			}
			c.wantPrefix("GET secret", "-NOPERM")
			c.wantPrefix("DBSIZE", "-NOPERM")
		}
		x.admin.want("ACL SETUSER site off", "+OK")
		c.wantPrefix("DBSIZE", "-NOPERM")
		x.admin.want("ACL DELUSER site", ":1")
		c.wantPrefix("PING", "-NOPERM")
		c.ended()
	})
}

func TestATenantHearsOnlyOfItsOwnKeys(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		changeAndWait(x.T, x.node, clusterop.SetConfig{Name: "notify-keyspace-events", Value: "E$"})
		subscriber := x.connect()
		subscriber.want("PSUBSCRIBE *", "[psubscribe * :1]")
		tracker := x.connect()
		tracker.do("HELLO 3")
		tracker.want("CLIENT TRACKING ON BCAST PREFIX {k}", "+OK")
		x.admin.want("SET {k}secret 1", "+OK")
		x.admin.want("EVAL redis.call('select',3)return(redis.call('set','{k}secret',1)) 0", "+OK")
		x.connect().want("SET {k}own 1", "+OK")
		subscriber.gets(fmt.Sprintf("[pmessage * __keyevent@%d__:set {k}own]", x.db))
		tracker.gets("[invalidate [{k}own]]")
	})
}

func TestATenantFlushesItsDatabaseAtOnce(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		var flushed atomic.Bool
		x.node.setHold(func(req op.Request) bool {
			if _, ok := req.Op.(op.Flush); ok {
				flushed.Store(true)
			}
			return false
		})
		c := x.connect()
		c.want("SET k v", "+OK")
		c.want("FLUSHDB", "+OK")
		c.want("GET k", "nil")
		x.wantSecrets()
		if !flushed.Load() {
			x.Error("the keys were deleted one by one")
		}
	})
}

func TestATenantFlushesOnlyItsDatabaseInTransactions(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		c := dial(x.T, x.addr)
		c.want("AUTH site x", "+OK")
		got := c.transaction(fmt.Sprint("SELECT ", x.db), "DBSIZE", "SET k v", "KEYS *", "FLUSHDB", "GET k")
		if want := "[+OK :0 +OK [k] +OK nil]"; got != want {
			x.Errorf("got %s, want %s", got, want)
		}
		c.want("EVAL return(redis.pcall('flushdb')) 0", "+OK")
		c.wantPrefix("EVAL return(redis.pcall('flushall')) 0", "-NOPERM")
		x.wantSecrets()
	})
}

func TestOtherProtocolsGiveATenantNothing(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		u := x.node.Users().WithoutSecret("site")
		for _, o := range []op.Op{op.Get{Key: []byte("secret")}, op.Get{Key: []byte(x.key("k"))}, clusterop.Status{}, clusterop.History{}} {
			if opcodec.Forbids(o, u) == nil {
				x.Errorf("%s is allowed", o.Code())
			}
		}
	})
}

func TestRulesChooseDatabases(t *testing.T) {
	t.Parallel()
	admin, addr := withAdministrator(t)
	for rules, want := range map[string]string{ // a comma and a space start the next command
		"db=2,0,2": "02", "db=1, DB=2": "2", "resetdbs": "", "db=1, alldbs": "012", "db=1, +@all": "1", "+select|1": "012",
		"-select +select|1 +select|2": "12", "-select +select|1, -select +select|2": "2", "-select +select|1, -select": "1",
		"-select +select|1, +@connection": "012", "db=0,1 -select +select|1 +select|2": "1", "db=1 resetkeys ~k": "1", "db=1 resetkeys ~j?": "",
	} {
		admin.want("ACL SETUSER u reset on nopass ~* +@all", "+OK")
		for words := range strings.SplitSeq(rules, ", ") {
			admin.want("ACL SETUSER u "+words, "+OK")
		}
		_, listed, _ := strings.Cut(strings.TrimSuffix(admin.do("ACL LIST"), "]"), "user u ")
		admin.want("ACL SETUSER copy reset "+listed, "+OK")
		for _, user := range []string{"u", "copy"} {
			got := ""
			for _, db := range []string{"0", "1", "2"} {
				c := dial(t, addr)
				c.send("AUTH ops x", "SELECT "+db, "AUTH "+user+" x", "GET k")
				if c.read()+c.read()+c.read()+c.read() == "+OK+OK+OKnil" {
					got += db
				}
			}
			if got != want {
				t.Errorf("%s: %s reads in %q, want %q", rules, user, got, want)
			}
		}
	}
	admin.want("ACL SETUSER u reset on nopass ~* +@all db=0", "+OK")
	c := dial(t, addr)
	c.want("AUTH u x", "+OK")
	c.want("GEOADD g 1 1 k", ":1")
	for _, line := range []string{"GET @db3:k", "SORT g BY @db3:*", "GEORADIUS g 1 1 1 km STORE @db3:k", "RR.LOCK @db3:k 10", "RR.FENCED l 1 SET @db3:k v"} {
		c.wantPrefix(line, "-ERR key: has the prefix of database 3")
	}
}

func TestATenantIsToldItsOwnRemovals(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		changeAndWait(x.T, x.node, clusterop.SetRule{Rule: rule.Rule{Prefix: string(database.Prefix(x.db)), Evict: "lru", MaxBytes: 1 << 20}})
		site := x.connect()
		// Expiry and the end of a loan happen in the background.
		await := func(do func(string) string, expired int, evicted func() int) {
			x.Helper()
			for begun := time.Now(); ; {
				want := fmt.Sprintf("expired_keys:%d\r\nevicted_keys:%d\r\n", expired, evicted())
				info := do("INFO stats")
				if strings.Contains(info, want) {
					return
				}
				if time.Since(begun) > time.Minute {
					x.Fatalf("got %q, want %q", info, want)
				}
			}
		}
		none := func() int { return 0 }
		site.want("SET brief v PX 1", "+OK")
		x.admin.want("SELECT 9", "+OK")
		x.admin.want("SET brief v PX 1", "+OK")
		await(x.admin.do, 2, none)
		for i := range 40 {
			site.want(fmt.Sprint("SET k", i, " ", strings.Repeat("x", 60_000)), "+OK")
		}
		await(site.do, 1, func() int {
			left, _ := strconv.Atoi(site.do("DBSIZE")[1:])
			return max(40-left, 1)
		})
		site.want("FLUSHDB", "+OK")
		x.admin.want("CONFIG RESETSTAT", "+OK")
		await(site.do, 0, none)
	})
}

func TestATenantIsToldItsOwnPolicyAndLimit(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		x.admin.want("CONFIG SET maxmemory-policy noeviction", "+OK")
		changeAndWait(x.T, x.node, clusterop.SetRule{Rule: rule.Rule{Prefix: string(database.Prefix(x.db)), Evict: "lru", MaxBytes: 2 << 20}})
		site := x.connect()
		for line, parts := range map[string][]string{
			"INFO memory":                 {"maxmemory_policy:allkeys-lru", "maxmemory:2097152", "used_memory:0"},
			"CONFIG GET maxmemory":        {"2097152"},
			"CONFIG GET maxmemory-policy": {"allkeys-lru"},
		} {
			own := site.do(line)
			whole := x.admin.do(line)
			for _, part := range parts {
				if !strings.Contains(own, part) || strings.Contains(whole, part) {
					x.Errorf("%s: the tenant gets %q and the administrator %q; want %q only in the first", line, own, whole, part)
				}
			}
		}
	})
}
