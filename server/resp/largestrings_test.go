package resp

import (
	"bytes"
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

// stringModel has the strings that a server should have. A value never changes in place, so a clone of the map is a savepoint.
type stringModel map[string][]byte

func (m stringModel) write(key string, at int, part ...byte) {
	value := make([]byte, max(len(m[key]), at+len(part)))
	copy(value, m[key])
	copy(value[at:], part)
	m[key] = value
}

func (m stringModel) part(key string, from, to int) []byte {
	return m[key][min(from, len(m[key])):min(to, len(m[key]))]
}

func (m stringModel) get(key string) string {
	if value, found := m[key]; found {
		return string(value)
	}
	return "nil"
}

// randomCommand changes the model, and returns the command that does the same, with its reply. Writes begin within so many chunks.
func (m stringModel) randomCommand(random *rand.Rand, keys []string, chunks int) (line, reply string) {
	key, other := keys[random.IntN(len(keys))], keys[random.IntN(len(keys))]
	at := max(0, 512*random.IntN(chunks)+random.IntN(5)-2) // near the borders of chunks
	text := bytes.Repeat([]byte{byte('a' + random.IntN(3))}, []int{1, 3, 70, 1100, 5000}[random.IntN(5)])
	old := append(slices.Clone(m.part(key, at, at+1)), 0)[0]
	_, found := m[key]
	switch n := random.IntN(21); {
	case n < 3:
		m.write(key, at, old^1)
		return fmt.Sprintf("SETBIT %s %d %d", key, 8*at+7, old&1^1), fmt.Sprint(":", old&1)
	case n < 5:
		m.write(key, at, old+3)
		return fmt.Sprintf("BITFIELD %s INCRBY u8 #%d 3", key, at), fmt.Sprintf("[:%d]", old+3)
	case n < 8:
		m.write(key, at, text...)
		return fmt.Sprintf("SETRANGE %s %d %s", key, at, text), fmt.Sprint(":", len(m[key]))
	case n < 10:
		m.write(key, len(m[key]), text...)
		return fmt.Sprintf("APPEND %s %s", key, text), fmt.Sprint(":", len(m[key]))
	case n < 12:
		return fmt.Sprintf("GETRANGE %s %d %d", key, at, at+len(text)-1), string(m.part(key, at, at+len(text)))
	case n < 15:
		ones := 0
		for _, b := range m.part(key, at, 1<<20) {
			ones += bits.OnesCount8(b)
		}
		return fmt.Sprintf("BITCOUNT %s %d 1000000", key, at), fmt.Sprint(":", ones)
	case n == 15:
		m[key] = text
		return fmt.Sprintf("SET %s %s", key, text), "+OK"
	case n == 16 && found:
		delete(m, key)
		return "DEL " + key, ":1"
	case n == 17 && found && key != other:
		m[other] = m[key]
		return fmt.Sprintf("COPY %s %s REPLACE", key, other), ":1"
	case n == 20 && found:
		value := slices.Clone(m[key])
		for i, b := range m[other] {
			if i == len(value) {
				value = append(value, 0)
			}
			value[i] |= b
		}
		m[key] = value
		return fmt.Sprintf("BITOP OR %s %s %s", key, key, other), fmt.Sprint(":", len(value))
	case n == 18:
		return "GET " + key, m.get(key)
	}
	return "STRLEN " + key, fmt.Sprint(":", len(m[key]))
}

// TestLargeStringsFollowAModel sends pipelines of scripts, which share a transaction. Some scripts are rolled back.
func TestLargeStringsFollowAModel(t *testing.T) {
	t.Parallel()
	const script = `local replies = {}
		for i, line in ipairs(ARGV) do
			local words = {}
			for word in line:gmatch("%S+") do words[#words + 1] = word end
			replies[i] = redis.call(unpack(words))
		end
		return replies`
	for seed, chunks := range []int{48, 48, 240, 240} { // the longer strings are in pages
		node := newTestNode(t)
		node.remote = seed%2 == 1
		c, random, model := connect(t, node), rand.New(rand.NewPCG(uint64(seed), 0)), stringModel{}
		a, b := keysApart(node)
		keys := []string{a, b}
		for round := range 60 {
			var pipeline string
			var wanted []string
			for range 1 + random.IntN(5) {
				before := maps.Clone(model)
				lines := make([]string, 1+random.IntN(6))
				replies := make([]string, len(lines))
				for i := range lines {
					lines[i], replies[i] = model.randomCommand(random, keys, chunks)
				}
				want := fmt.Sprint(replies)
				if random.IntN(3) == 0 {
					lines = append(lines, "SWAPDB 0 1")
					model, want = before, "-ERR"
				}
				pipeline += bulks(append([]string{"EVAL", script, "0"}, lines...)...)
				wanted = append(wanted, want)
			}
			if _, err := c.conn.Write([]byte(pipeline)); err != nil {
				t.Fatal(err)
			}
			for i, want := range wanted {
				if got := c.read(); !strings.HasPrefix(got, want) {
					t.Fatalf("seed %d, round %d, script %d: %.200q, want %.200q", seed, round, i, got, want)
				}
			}
			for _, key := range keys {
				if c.do("GET "+key) != model.get(key) {
					t.Fatalf("seed %d, round %d: %s differs from the model", seed, round, key)
				}
			}
		}
	}
}

// TestAScriptDoesNotCopyABitmapPerCommand counts the allocations of the process, so it is not parallel.
func TestAScriptDoesNotCopyABitmapPerCommand(t *testing.T) {
	const size, most = 1_000_000, 30 // copies; one per command would be 2,000
	c := connect(t, newTestNode(t))
	c.want(fmt.Sprint("SETBIT k ", 8*size-1, " 1"), ":0")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c.wantEval(":1", `for i = 1, 200 do
			local at = i * 4000
			redis.call("setbit", "k", 8 * at, 1)
			redis.call("expire", "k", 100, "nx")
			redis.call("setrange", "k", at + 1, "x")
			redis.call("bitfield", "k", "incrby", "u8", 0, 1, "set", "u8", 8 * at + 16, 1)
			redis.call("getbit", "k", at)
			redis.call("getrange", "k", at, at + 9)
			redis.call("strlen", "k")
			redis.call("bitfield_ro", "k", "get", "u8", at)
			redis.call("bitcount", "k", at, at + 9)
			redis.call("bitpos", "k", 1, at, at + 9)
		end
		return 1`, "0")
	runtime.ReadMemStats(&after)
	if copies := (after.TotalAlloc - before.TotalAlloc) / size; copies > most {
		t.Errorf("the script has allocated %d times the bitmap, want at most %d", copies, most)
	}
}

func TestChangesOfLargeStringsAreWatchedAndTracked(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	writer, watcher, reader := tracker(t, addr, " NOLOOP"), dial(t, addr), tracker(t, addr, "")
	writer.want("SETBIT k 800000 1", ":0")
	writer.want("GETBIT k 800000", ":1")
	watcher.want("WATCH k", "+OK")
	reader.want("GETBIT k 7", ":0")
	if got := writer.transaction("SETBIT k 7 1", "EXPIRE k 3600"); got != "[:0 :1]" {
		t.Errorf("EXEC: %s, want [:0 :1]", got)
	}
	reader.gets("[invalidate [k]]")
	watcher.wantExec("SETBIT k 7 0", "nil")
	writer.wantExec("SETBIT k 8 1", "[:0]")
	watcher.wantHours("k", 1)
}

func TestALargeStringCanChangeButNotGrowWhenFull(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]op.Op{
		"maxmemory": clusterop.SetConfig{Name: "maxmemory", Value: fmt.Sprint(6 << 20)},
		"a quota":   clusterop.SetRule{Rule: rule.Rule{Prefix: "k", MaxBytes: 6 << 20}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			c := connect(t, node)
			c.want("CONFIG SET maxmemory-policy noeviction", "+OK")
			changeAndWait(t, node, limit)
			c.want("SETRANGE kbits 0 "+strings.Repeat("0", 100_000), ":100000")
			fillWithLists(node, c)
			c.wantEval(":0", `redis.call("expire", "kbits", 3600) return redis.call("setbit", "kbits", 7, 1)`, "0")
			c.wantEval("-OOM", `redis.call("setbit", "kbits", 7, 0) return redis.call("append", "kbits", ("x"):rep(400000))`, "0")
			c.wantEval("-OOM", `return redis.call("append", "knew", ("x"):rep(500000))`, "0")
			c.want("STRLEN kbits", ":100000")
			c.want("GETBIT kbits 7", ":1")
			c.want("EXISTS knew", ":0")
		})
	}
}

// TestATransactionCannotMakeReplicasCopyWithoutBound, although the node holds and logs only a few bytes of each string.
func TestATransactionCannotMakeReplicasCopyWithoutBound(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	got := c.eval("EVAL", `for i = 1, 200 do for page = 1, 100 do redis.call("setbit", i, 80000 * page, 1) end end`, "0")
	if !strings.Contains(got, "changes too much") {
		t.Errorf("got %q, want a refusal", got)
	}
	c.want("DBSIZE", ":0")
}
