package resp

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// TestAKeyThatIsSetAndDeletedIsGone, also if another client creates it just before the commit.
func TestAKeyThatIsSetAndDeletedIsGone(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(txnop.Txn); ok {
			node.Do(op.Request{Op: op.Set{Key: []byte("{a}k"), Value: []byte("older")}})
		}
		return false
	})
	c.wantEval(":1", `redis.call("mset", "{a}k", 1, "{a}other", 1) return redis.call("del", "{a}k")`, "0")
	c.want("GET {a}k", "nil")
}

func TestATransactionWithoutReadsRunsOnce(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MULTI", "+OK")
	c.want("HOTKEYS START METRICS 1 NET", "+QUEUED")
	c.want("EXEC", "[+OK]")
}

// TestRepeatedArgumentsTakeBoundedMemory: a short command can name the same large value many times.
func TestRepeatedArgumentsTakeBoundedMemory(t *testing.T) {
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: time.Hour})
	c := dial(t, addr)
	large := strings.Repeat("v", 2*op.MaxTxnBytes/1000)
	c.want("SET k "+large, "+OK")
	c.want("RPUSH l"+strings.Repeat(" k", 1100), ":1100")
	for _, command := range []string{
		"SORT l BY * ALPHA LIMIT 0 1", "SORT l BY no" + strings.Repeat(" GET #", 2000),
	} {
		if got := c.do(command); !strings.HasPrefix(got, "-ERR") {
			t.Errorf("%.30s: %.30s, want an error", command, got)
		}
	}
}

// TestRepeatedSetsTakeBoundedMemory: together, the inputs are much larger than the memory of clients.
func TestRepeatedSetsTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), Memory: budget.New(32 << 20)})
	c := dial(t, addr)
	c.want("SADD s "+strings.Repeat("v", 200_000), ":1")
	c.want("SINTERCARD 1100"+strings.Repeat(" s", 1100), ":1")
}

func TestAUnionThatExceedsTheMemoryOfClientsIsRefused(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), Memory: budget.New(4 << 20)})
	c := dial(t, addr)
	const sets = 50
	for i := range sets {
		c.want(fmt.Sprint("SADD s", i, " ", i, strings.Repeat("v", 100_000)), ":1")
	}
	if got := c.do("SUNIONSTORE all" + numbers("s%d", sets)); !strings.Contains(got, "memory") {
		t.Errorf("%.100s, want an error that names the memory", got)
	}
	c.want("EXISTS all", ":0")
}

// TestAScriptDoesNotCommitOnAnOldRefusal: the key has the wrong type when it is read, but not at the commit.
func TestAScriptDoesNotCommitOnAnOldRefusal(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	c.want("SET {a}k text", "+OK")
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(txnop.Txn); ok {
			node.Do(op.Request{Op: op.Delete{Key: []byte("{a}k")}})
		}
		return false
	})
	c.wantEval("+OK", `return redis.call("set", "{a}answer", type(redis.pcall("hlen", "{a}k")))`, "0")
	c.want("GET {a}answer", "number")
}

// numbers returns the numbers from 0 to n-1, each in a format and after a space.
func numbers(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, " "+format, i)
	}
	return b.String()
}

// hookedReplicas calls before ahead of each read of memory.
type hookedReplicas struct {
	Replicas
	before func()
}

func (h hookedReplicas) View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.GroupView)) bool {
	if isViewOfExpirer(key) {
		return false
	}
	h.before()
	return h.Replicas.View(ctx, group, key, bound, clock, read)
}

// TestACollectionThatChangesWhileItIsReadIsReadAgain: another client removes its first pages after its root was read.
func TestACollectionThatChangesWhileItIsReadIsReadAgain(t *testing.T) {
	t.Parallel()
	for _, here := range []bool{true, false} {
		node := newTestNode(t)
		connect(t, node).want("RPUSH k"+numbers("%d", 1000), ":1000")
		var reads atomic.Int64
		interfere := func() {
			if reads.Add(1) == 2 {
				node.Do(op.Request{Op: op.Element{Key: []byte("k"), Name: []byte("lpop"), Args: [][]byte{[]byte("990")}}})
			}
		}
		cfg := ServerConfig{Node: node}
		if node.remote = !here; here {
			cfg.Replicas = hookedReplicas{node.Shard.Replicas(), interfere}
		} else {
			node.setHold(func(op.Request) bool { interfere(); return false })
		}
		_, addr := startServer(t, cfg)
		c := dial(t, addr)
		c.want("LMPOP 1 k LEFT COUNT 2", "[k [990 991]]")
		c.want("LLEN k", ":8")
	}
}

// TestACollectionThatShrinksWhileItIsReadIsNotDamaged: its pages go after its root was read.
func TestACollectionThatShrinksWhileItIsReadIsNotDamaged(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var left atomic.Int64
	_, addr := startServer(t, ServerConfig{Node: node, Replicas: hookedReplicas{node.Shard.Replicas(), func() {
		if left.Add(-1) == 0 {
			node.Do(op.Request{Op: op.Element{Key: []byte("k"), Name: []byte("lpop"), Args: [][]byte{[]byte("999")}}})
		}
	}}})
	c := dial(t, addr)
	c.want("RPUSH k"+numbers("%d", 1000), ":1000")
	left.Store(2)
	c.wantEval("999", `return redis.call("lpop", "k")`, "0") // without declared keys, an error is not tried again
}

// TestTransactionsGrowInProportion counts the memory that all parts of a node allocate, so it must not run beside other tests.
func TestTransactionsGrowInProportion(t *testing.T) {
	allocated := func(keys int) (bytes, objects float64) {
		_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: time.Hour})
		c, line := dial(t, addr), "MSETNX"+numbers("{one}%d v", keys)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c.want(line, ":1")
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc), float64(after.Mallocs - before.Mallocs)
	}
	smallBytes, smallObjects := allocated(10_000)
	bytes, objects := allocated(100_000)
	if bytes > 15*smallBytes || objects > 15*smallObjects {
		t.Errorf("ten times the keys take %.1f times the bytes and %.1f times the objects", bytes/smallBytes, objects/smallObjects)
	}
}

// TestAScriptThatOnlyReadsIsNotStarved by a client that changes its small collection before each request.
func TestAScriptThatOnlyReadsIsNotStarved(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.remote = true // under a lease, it would send no request
	c := connect(t, node)
	node.setHold(func(op.Request) bool {
		node.Do(op.Request{Op: op.Element{Key: []byte("l"), Name: []byte("lpop")}})
		node.Do(op.Request{Op: op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: [][]byte{[]byte("x")}}})
		return false
	})
	c.wantEval("[:1 x]", `return {redis.call("llen", "l"), redis.call("lindex", "l", 0)}`, "1", "l")
}

// TestContentionIsAQueue: scripts of three executors, one of them slow, change two groups while plain writes never pause.
func TestContentionIsAQueue(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	a, b := keysApart(node)
	const executors, clients, rounds = 3, 3, 8
	const count = `for _, k in ipairs(KEYS) do redis.call("set", k, (redis.call("get", k) or 0) + 1) end for i = 1, tonumber(ARGV[1]) do end return 1`
	var scripts, writers sync.WaitGroup
	var plain atomic.Int64
	var over atomic.Bool
	for range executors {
		_, addr := startServer(t, ServerConfig{Node: node, CommandTimeout: answerPatience / 2})
		for client := range clients {
			c := dial(t, addr)
			scripts.Go(func() {
				for range rounds {
					c.wantEval(":1", count, "2", a, b, strconv.Itoa(client*client*10_000))
				}
			})
		}
		c := dial(t, addr)
		writers.Go(func() {
			for !over.Load() {
				if got := c.do("INCR " + a); got[0] == ':' {
					plain.Add(1)
				}
			}
		})
	}
	scripts.Wait()
	over.Store(true)
	writers.Wait()
	connect(t, node).want("MGET "+a+" "+b, fmt.Sprint([]int64{executors*clients*rounds + plain.Load(), executors * clients * rounds}))
}

// TestALongScriptHoldsUpNoOtherKey: it runs until the others are done, if they get their turn.
func TestALongScriptHoldsUpNoOtherKey(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: answerPatience / 2})
	long, c := dial(t, addr), dial(t, addr)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		long.wantEval(":1", `while not redis.call("memory", "usage", "{t}end") do end return redis.call("incr", KEYS[1])`, "1", "{t}long")
	})
	for i := range 20 {
		c.wantEval(fmt.Sprint(":", i+1), increment, "1", "{t}n")
	}
	c.want("SET {t}end 1", "+OK")
	waiting.Wait()
}

// TestAScriptOverALimitLeavesNothing of its pages, while the commands around it keep theirs.
func TestAScriptOverALimitLeavesNothing(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("RPUSH l"+numbers("%d", 1000), ":1000")
	sha := c.eval("SCRIPT", "LOAD", `redis.call("lpop", "l", 300) redis.call("del", "l") redis.call("sadd", "l", 1) string.rep("x", 2^30)`)
	c.send("LMPOP 1 l LEFT", "EVALSHA "+sha+" 1 l", "LMPOP 1 l LEFT")
	if a, b, c := c.read(), c.read(), c.read(); a != "[l [0]]" || !strings.HasPrefix(b, "-ERR") || c != "[l [1]]" {
		t.Errorf("answers %q, %q and %q", a, b, c)
	}
	c.want("LRANGE l 0 -1", "["+strings.TrimPrefix(numbers("%d", 1000), " 0 1 ")+"]")
}

// TestLargeTransactions have more keys, pages and bytes than a message of release 1.0.0, in one group and over all.
func TestLargeTransactions(t *testing.T) {
	for _, tag := range []string{"{t}", ""} {
		_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: answerPatience / 2})
		c := dial(t, addr)
		c.want("MSET"+numbers(tag+"%[1]d %[1]d", 1500), "+OK")
		c.wantEval(":1124250", `local sum = 0 for i = 0, 1499 do sum = sum + redis.call("getdel", ARGV[1] .. i) end return sum`, "0", tag)
		c.want("ZADD "+tag+"z"+numbers("%[1]d player-%020[1]d", 4000), ":4000")
		c.want("RENAME "+tag+"z "+tag+"ranking", "+OK")
		c.want("ZREMRANGEBYSCORE "+tag+"ranking 1 3998", ":3998")
		c.want("ZPOPMAX "+tag+"ranking 2000", "[player-00000000000000003999 3999 player-00000000000000000000 0]")
		element := strings.Repeat("v", op.DefaultMaxValue)
		c.want("RPUSH "+tag+"l"+strings.Repeat(" "+element, 17), ":17")
		c.want("RENAME "+tag+"l "+tag+"list", "+OK")
		if got := c.do("LINDEX " + tag + "list 16"); got != element {
			t.Errorf("the last element is %.40q", got)
		}
		if got := c.do("RPUSH " + tag + "list a v" + element); !strings.Contains(got, "max-value-bytes") {
			t.Errorf("an element over the limit: %.100q", got)
		}
		c.want("KEYS *", "["+tag+"list]")
	}
}

// TestEveryCommandChecksRights: the commit has the rights of the node. Each line of the oracle's commands runs as a user who has none for
// its keys, and as one who may only read.
func TestEveryCommandChecksRights(t *testing.T) {
	t.Parallel()
	lines, err := os.ReadFile("../../integration/redis/testdata/redis.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, grant := range []access.Grant{{Prefix: "own:", Read: true, Write: true}, {Read: true}} {
		users, node := access.NewDirectory(), newTestNode(t)
		secret, kept := access.NewSecret()
		users.Set([]access.Account{{Name: "u", Secrets: []access.Secret{kept}, Rights: access.Rights{Grants: []access.Grant{grant}, May: access.Script}}})
		s, addr := startServer(t, ServerConfig{Node: node, Users: users})
		c, tried := dial(t, addr), map[string]bool{}
		c.want("AUTH u "+secret, "+OK")
		for line := range strings.Lines(string(lines)) {
			args := bytes.Fields([]byte(line))
			if len(args) == 0 {
				continue
			}
			q := command.Request{Spec: s.catalog.Find(args[0]), Args: args[1:]}
			if q.Spec == nil || tried[q.Name] || !command.Fits(q.Arity, len(args)) || len(q.KeyArgs()) == 0 ||
				q.Has(command.NoScript|command.NoMulti) || grant.Prefix == "" && !q.Has(command.Write) {
				continue
			}
			tried[q.Name] = true
			c.wantEval("-NOPERM", "return redis.pcall(unpack(ARGV))", append([]string{"0"}, strings.Fields(line)...)...)
		}
		if len(tried) < 70 {
			t.Errorf("only %d commands were tried", len(tried))
		}
		connect(t, node).want("KEYS *", "[]")
	}
}
