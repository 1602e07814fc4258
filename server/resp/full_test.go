package resp

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// allowedWhenFull has each write that Redis allows at maxmemory, and the beginning of its reply. All keys begin with k.
var allowedWhenFull = []struct{ line, want string }{
	{"WATCH kmissing", "+OK"}, {"MULTI", "+OK"}, {"HDEL khash f9", "+QUEUED"}, {"XREADGROUP GROUP g a COUNT 1 STREAMS kstream >", "+QUEUED"}, {"EXEC", "[:1 [["},
	{"XREADGROUP GROUP g b COUNT 150 STREAMS kstream >", "[[kstream [[2-1"},
	{"XREADGROUP GROUP g b COUNT 10 BLOCK 1000 STREAMS kstream >", "[[kstream [[152-1"},
	{"XCLAIM kstream g c 0 2-1 JUSTID", "[2-1]"}, {"XAUTOCLAIM kstream g d 0 0 COUNT 50 JUSTID", "[51-1"},
	{"XACK kstream g 1-1", ":1"}, {"XGROUP SETID kstream g 0", "+OK"},
	{"HEXPIRE khash 900 FIELDS 1 f1", "[:1]"}, {"HPEXPIRE khash 900000 FIELDS 1 f2", "[:1]"}, {"HEXPIREAT khash 4000000000 FIELDS 1 f3", "[:1]"},
	{"HPEXPIREAT khash 4000000000000 FIELDS 1 f4", "[:1]"}, {"HGETEX khash EX 900 FIELDS 1 f5", "[1]"}, {"HPERSIST khash FIELDS 1 f1", "[:1]"},
	{"EXPIRE kset 900", ":1"}, {"PEXPIRE kset 900000", ":1"}, {"EXPIREAT kset 4000000000", ":1"}, {"PEXPIREAT kset 4000000000000", ":1"}, {"PERSIST kset", ":1"},
	{"SMOVE kset kother 1", ":1"}, {"RENAME kstream kstream:with:a:longer:name", "+OK"}, {"RENAMENX kstream:with:a:longer:name kstream", ":1"},
	{"MOVE kother 1", ":1"}, {"GETEX klock EX 900", "1"}, {"GETDEL klock", "1"}, {"HGETDEL khash FIELDS 1 f5", "[1]"},
	{"SREM kset 2", ":1"}, {"SPOP kset", "3"},
	{"LPOP klist", "1"}, {"RPOP klist", "9"}, {"BLPOP klist 1", "[klist 2]"}, {"BRPOP klist 1", "[klist 8]"}, {"LMPOP 1 klist LEFT", "[klist [3]]"},
	{"BLMPOP 1 1 klist LEFT", "[klist [4]]"}, {"LREM klist 0 5", ":1"}, {"LTRIM klist 0 0", "+OK"},
	{"ZPOPMIN kzset", "[a"}, {"ZPOPMAX kzset", "[j"}, {"BZPOPMIN kzset 1", "[kzset b"}, {"BZPOPMAX kzset 1", "[kzset i"}, {"ZMPOP 1 kzset MIN", "[kzset"},
	{"BZMPOP 1 1 kzset MIN", "[kzset"}, {"ZREM kzset e", ":1"}, {"ZREMRANGEBYRANK kzset 0 0", ":1"}, {"ZREMRANGEBYLEX kzset [g [g", ":1"}, {"ZREMRANGEBYSCORE kzset 0 0", ":1"},
	{"XDEL kstream 1-1", ":1"}, {"XDELEX kstream IDS 1 2-1", "[:1]"}, {"XACKDEL kstream g IDS 1 3-1", "[:1]"}, {"XTRIM kstream MINID 5", ":1"},
	{"XGROUP DELCONSUMER kstream g a", ":0"}, {"XGROUP DESTROY kstream g", ":1"},
	{"DELEX kone IFEQ 1", ":1"}, {"DELIFEQ ktwo 1", ":1"}, {"DEL kmissing", ":0"}, {"UNLINK khash klist", ":2"}, {"FLUSHDB", "+OK"}, {"FLUSHALL", "+OK"}, {"SET kfits 1", "+OK"},
}

func storeAllTypes(c *testClient) {
	for _, line := range []string{
		"HSET khash f1 1 f2 1 f3 1 f4 1 f5 1 f9 1", "SADD kset 1 2 3", "RPUSH klist 1 2 3 4 5 6 7 8 9", "SET klock 1 NX EX 900",
		"ZADD kzset 0 a 0 b 0 c 0 d 0 e 0 f 0 g 0 h 0 i 0 j", "XGROUP CREATE kstream g 0 MKSTREAM", "SET kone 1 NX EX 900", "SET ktwo 1 NX EX 900",
	} {
		c.do(line)
	}
	for i := range 200 {
		c.do(fmt.Sprint("XADD kstream ", i+1, "-1 f ", strings.Repeat("x", 500)))
	}
}

// fillEvenly writes until a list does not fit. It keeps the groups equally full, so none borrows from another. Loans follow a burst
// with a delay, and would change the limits of full groups.
func fillEvenly(node *testNode, c *testClient) {
	value := strings.Repeat("x", 20_000)
	for n := 0; ; n++ {
		key := fmt.Sprint("keven", n)
		if node.GroupOf(key) != emptiestGroup(node) {
			continue
		}
		if c.do("RPUSH "+key+" "+value) != ":1" {
			return
		}
	}
}

// emptiestGroup returns the group with the fewest bytes per slot.
func emptiestGroup(node *testNode) uint64 {
	groups := slices.DeleteFunc(node.Shard.Status().Replicas, func(r clusterop.ReplicaStatus) bool { return r.Group == 0 })
	perSlot := func(r clusterop.ReplicaStatus) int64 { return r.Bytes / int64(node.Map().Slots.Count(r.Group)) }
	return slices.MinFunc(groups, func(a, b clusterop.ReplicaStatus) int { return cmp.Compare(perSlot(a), perSlot(b)) }).Group
}

// fillWithLists writes until no group has room for the smallest list.
func fillWithLists(node *testNode, c *testClient) {
	fillEvenly(node, c)
	n := 0
	for _, size := range []int{5000, 100} {
		for refused := 0; refused < 20; n++ {
			refused++
			if c.do(fmt.Sprint("RPUSH kfill", n, " ", strings.Repeat("x", size))) == ":1" {
				refused = 0
			}
		}
	}
}

// changeAndWait changes the cluster map, and returns when all groups obey it.
func changeAndWait(t *testing.T, node *testNode, change op.Op) {
	t.Helper()
	if err := node.Do(op.Request{Op: change}).Err; err != nil {
		t.Fatal(err)
	}
	behind := func(r clusterop.ReplicaStatus) bool {
		return r.Rules != nil && (r.Rules.Applying || r.Rules.Epoch < node.Map().Epoch)
	}
	for slices.ContainsFunc(node.Shard.Status().Replicas, behind) {
		<-time.After(time.Millisecond)
	}
}

func TestFullClusterCanBeEmptied(t *testing.T) {
	t.Parallel()
	memory := func(mib int64) op.Op { return clusterop.SetConfig{Name: "maxmemory", Value: fmt.Sprint(mib << 20)} }
	quota := func(mib int64) op.Op { return clusterop.SetRule{Rule: rule.Rule{Prefix: "k", MaxBytes: mib << 20}} }
	for name, tc := range map[string]struct {
		policy, events string
		limit          func(mib int64) op.Op
		lowered        bool
	}{
		"the default policy":  {policy: "volatile-allstrings-lru", limit: memory},
		"noeviction":          {policy: "noeviction", limit: memory},
		"keyspace events":     {policy: "noeviction", events: "AE", limit: memory},
		"a quota":             {policy: "noeviction", limit: quota},
		"a lowered maxmemory": {policy: "volatile-allstrings-lru", limit: memory, lowered: true},
		"a lowered quota":     {policy: "noeviction", limit: quota, lowered: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			c := connect(t, node)
			c.want("CONFIG SET maxmemory-policy "+tc.policy+" notify-keyspace-events "+tc.events, "+OK")
			changeAndWait(t, node, tc.limit(6))
			storeAllTypes(c)
			fillWithLists(node, c)
			const removeThenAdd = "EVAL redis.call('zrem','kzset','none')return(redis.call('rpush','klog',('x'):rep(ARGV[1]))) 0 "
			c.wantPrefix("EVAL redis.call('rpush','klog',('x'):rep(20000)) 0", "-OOM")
			c.wantPrefix(removeThenAdd+"500000", "-OOM")
			c.want(removeThenAdd+"20000", ":1")
			c.want("EVAL #!lua\tflags=allow-oom\nreturn(redis.call('rpush','klog',1)) 0", ":2")
			if tc.lowered {
				changeAndWait(t, node, tc.limit(4))
			}
			for _, step := range allowedWhenFull {
				c.wantPrefix(step.line, step.want)
			}
		})
	}
}

func TestEveryWriteThatRedisAllowsWhenFullIsTried(t *testing.T) {
	t.Parallel()
	tried := map[string]bool{}
	for _, step := range allowedWhenFull {
		tried[strings.ToLower(strings.Fields(step.line)[0])] = true
	}
	for _, cmd := range command.Table() {
		if cmd.Has(command.Write) && !cmd.Has(command.DenyOOM) && !tried[cmd.Name] {
			t.Errorf("%s is missing in allowedWhenFull", cmd.Name)
		}
	}
}

func TestFullGroupDeletesManyKeysInAScript(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	const eachKey = "EVAL for\ti=1,20000\tdo\tredis.call(ARGV[1],'{k}'..i,unpack(ARGV,2))end 0 "
	c.want("CONFIG SET maxmemory-policy noeviction", "+OK")
	c.want(eachKey+"set 1", "nil")
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"})
	c.want(eachKey+"del", "nil")
	c.want("DBSIZE", ":0")
}

func TestFullGroupsDeleteAThousandKeysAtOnce(t *testing.T) {
	t.Parallel()
	for _, events := range []string{"", "AE"} {
		node := newTestNode(t)
		c := connect(t, node)
		c.want("CONFIG SET maxmemory-policy noeviction notify-keyspace-events "+events, "+OK")
		c.want("EVAL for\ti=1,2000\tdo\tredis.call('set','k'..i,('x'):rep(10000))end 0", "nil")
		changeAndWait(t, node, clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"})
		c.wantPrefix("SET k0 1", "-OOM")
		var names strings.Builder
		for i := range op.MaxKeys {
			fmt.Fprint(&names, " k", i+1)
		}
		c.want("DEL"+names.String(), ":1000")
		c.want("DBSIZE", ":1000")
	}
}

func TestRefusedWriteEvictsNothing(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"volatile-allstrings-lru", "allkeys-lru"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			c := connect(t, node)
			c.want("CONFIG SET maxmemory-policy "+policy+" max-value-bytes 16MiB", "+OK")
			changeAndWait(t, node, clusterop.SetConfig{Name: "max-bytes", Value: "2MiB"})
			const setAll = "EVAL for\ti=1,ARGV[2]\tdo\tredis.call('set',ARGV[1]..i,('x'):rep(ARGV[3]))end 0 "
			for round := range 10 {
				c.want(fmt.Sprint(setAll, round, ": 4000 200"), "nil")
			}
			keys := c.do("DBSIZE")
			large, tooLarge := strings.Repeat("x", 200<<10), strings.Repeat("x", 3<<20)
			for name, line := range map[string]string{
				"a value":              "SET a " + tooLarge,
				"an element":           "RPUSH a " + tooLarge,
				"a staged transaction": setAll + "{a} 20 1000000",
				"one of many groups":   "MSET a " + tooLarge + " b " + large + " c " + large + " d " + large + " e " + large,
				"another group":        "MSET b " + tooLarge + " a " + large + " c " + large + " d " + large + " e " + large,
			} {
				reply := c.do(line)
				if left := c.do("DBSIZE"); !strings.HasPrefix(reply, "-OOM") || left != keys {
					t.Fatalf("%s: %s, and %s of %s keys are left", name, reply, left, keys)
				}
			}
		})
	}
}
