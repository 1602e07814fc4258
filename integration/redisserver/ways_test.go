package redisserver

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file sends keys through every way out of a cluster and into one.

// instance is a running node with a connection to it.
type instance struct {
	*site
	program  string
	endpoint string
	conn     redis.Conn
}

// startInstance starts a node that loads a dump, unless that is "".
func startInstance(t *testing.T, program, dump string, env ...string) *instance {
	s := newSite(t)
	if dump != "" {
		s.check(os.Link(dump, s.path("dump.rdb")))
	}
	endpoint := s.ports.NextAddress()
	s.env = append(env, "RINGRAFT_NATIVE="+endpoint, "RINGRAFT_MEMORY=4GiB")
	s.exec(program, "redis-server", "--port", s.port).ready()
	return &instance{site: s, program: program, endpoint: endpoint, conn: s.dial("tcp", "127.0.0.1:"+s.port)}
}

func (n *instance) do(name string, args ...any) any {
	n.Helper()
	reply, err := n.conn.Do(name, args...)
	if err != nil {
		n.Fatalf("%s %.40s: %v", name, args, err)
	}
	return reply
}

// try runs the command line, and returns its messages. Its output goes to a file of the site.
func (n *instance) try(output string, args ...string) (string, error) {
	out, err := os.Create(n.path(output))
	n.check(err)
	defer out.Close()
	var messages bytes.Buffer
	cmd := exec.Command(n.program, append(args, "--endpoints", n.endpoint, "--timeout", "2m")...)
	cmd.Stdout = out
	cmd.Stderr = &messages
	err = cmd.Run()
	return messages.String(), err
}

// run returns the path of the output.
func (n *instance) run(output string, args ...string) string {
	n.Helper()
	if messages, err := n.try(output, args...); err != nil {
		n.Fatalf("%q: %v: %s", args, err, messages)
	}
	return n.path(output)
}

const year2069 = 3_150_000_000_000 // ms

// storeAllTypes stores each type when it is tiny, when it has several parts, and at its limits.
func (n *instance) storeAllTypes() {
	longest := bytes.Repeat([]byte{0xff, 'e'}, op.MaxLongElement/2)
	n.do("SET", "", "the empty key")
	n.do("SET", "empty", "")
	n.do("SET", "\xff\x00", "\x00\xfe", "PXAT", year2069)
	n.do("SET", strings.Repeat("k", op.MaxLongKey), "the longest key")
	n.do("SET", "flat", longest[:op.MaxValueLimit])
	n.do("SET", "paged", longest[:op.MaxValueLimit+1], "PXAT", year2069)
	n.do("SETBIT", "sparse", 8<<20, 1)
	n.do("SETBIT", "zeros", 200_000_000, 0)
	n.do("SETBIT", "bitmap", 7, 1)
	n.do("SETBIT", "bitmap", 8*op.MaxLongString-1, 1)
	n.do("PFADD", "visitors", "a", "b")
	n.do("HSET", "longest field", "f", longest)
	n.do("RPUSH", "long element", "a", longest[:op.MaxValueLimit+1])
	for _, size := range []int{2, 9000} {
		var members, fields, scores []any
		for i := range size {
			member := fmt.Sprint("m", i*7919%size)
			members = append(members, member)
			fields = append(fields, member, i)
			scores = append(scores, float64(i)/3, member)
		}
		with := func(name string, args []any) []any { return append([]any{fmt.Sprint(name, size)}, args...) }
		n.do("RPUSH", with("list", members)...)
		n.do("SADD", with("set", members)...)
		n.do("ZADD", with("zset", append(scores, "-inf", "least"))...)
		n.do("HSET", with("hash", fields)...)
		n.do("HPEXPIREAT", with("hash", []any{year2069, "FIELDS", 1, "m1"})...)
		n.do("PEXPIREAT", with("list", []any{year2069})...)
		n.do("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'n', i) end", 1, fmt.Sprint("stream", size), size)
		n.do("XGROUP", "CREATE", fmt.Sprint("stream", size), "group", 0)
		n.do("XREADGROUP", "GROUP", "group", "worker", "COUNT", 2, "STREAMS", fmt.Sprint("stream", size), ">")
	}
	n.do("XGROUP", "CREATE", "empty stream", "group", "$", "MKSTREAM")
	n.do("SELECT", 15)
	n.do("SADD", strings.Repeat("k", op.MaxLongKey), "m")
	n.do("SELECT", 0)
}

// contents describes all keys by ordinary commands. It rounds deadlines, since JSON has times to live.
func (n *instance) contents() map[string]string {
	all := map[string]string{}
	for _, db := range []int{15, 0} {
		n.do("SELECT", db)
		keys, _ := redis.Strings(n.do("KEYS", "*"), nil)
		for _, key := range keys {
			kind := n.do("TYPE", key).(string)
			sum := sha256.New()
			for _, reply := range n.readKey(key, kind) {
				fmt.Fprintf(sum, "%s", reply)
			}
			expires := (n.do("PEXPIRETIME", key).(int64) + 500_000) / 1_000_000
			all[fmt.Sprintf("%d %.20q (%d bytes)", db, key, len(key))] = fmt.Sprintf("%s %.8x until %d", kind, sum.Sum(nil), expires)
		}
	}
	return all
}

func (n *instance) readKey(key, kind string) []any {
	sorted := func(reply any) []string {
		texts, _ := redis.Strings(reply, nil)
		return slices.Sorted(slices.Values(texts))
	}
	switch kind {
	case "string":
		return []any{n.do("STRLEN", key), n.do("BITCOUNT", key), n.do("GETRANGE", key, 0, op.MaxValueLimit), n.do("GETRANGE", key, -100, -1)}
	case "list":
		return []any{n.do("LRANGE", key, 0, -1)}
	case "set":
		return []any{sorted(n.do("SMEMBERS", key))}
	case "zset":
		return []any{n.do("ZRANGE", key, 0, -1, "WITHSCORES")}
	case "hash":
		fields := sorted(n.do("HKEYS", key))
		return []any{fields, n.do("HMGET", redis.Args{key}.AddFlat(fields)...), n.do("HPEXPIRETIME", key, "FIELDS", 1, "m1")}
	case "stream":
		return []any{n.do("XRANGE", key, "-", "+"), n.do("XINFO", "GROUPS", key), n.do("XPENDING", key, "group")}
	}
	return nil
}

func (n *instance) want(want map[string]string) {
	n.Helper()
	got := n.contents()
	all := maps.Clone(want)
	maps.Copy(all, got)
	for key := range all {
		if got[key] != want[key] {
			n.Errorf("%s is %q, want %q", key, got[key], want[key])
		}
	}
}

func TestEveryTypeTakesEveryWayAtItsLimits(t *testing.T) {
	program := cluster.Program(t)
	source := startInstance(t, program, "", "RINGRAFT_ARCHIVE="+t.TempDir())
	source.run("out", "cluster", "config", "set", "move-rate", "1GiB")
	source.storeAllTypes()
	want := source.contents()
	dump := source.run("exported.rdb", "export", "--format", "rdb")
	source.run("out", "snapshot", "save", source.path("backup"))
	for name, load := range map[string][]string{
		"backup":      {"snapshot", "restore", source.path("backup")},
		"dump":        {"import", dump},
		"merged dump": {"import", dump, "--merge"},
		"JSON":        {"import", source.run("copied.jsonl", "export")},
	} {
		t.Run(name, func(t *testing.T) {
			target := startInstance(t, program, "")
			target.run("out", load...)
			target.want(want)
		})
	}
	t.Run("SAVE and the first load", func(t *testing.T) {
		source.do("SAVE")
		startInstance(t, program, source.path("dump.rdb")).want(want)
	})
	source.do("FLUSHALL")
	source.run("out", "undo", "--all", "--to", "before-flush", "--yes")
	source.want(want)

	if messages, err := source.try("out", "export", "--read", "fresh"); err == nil || !strings.Contains(messages, `key "long`) {
		t.Errorf("a scan: %v, %q; want a failure that names a key with an element of over 16 MiB", err, messages)
	}
	source.do("DEL", "longest field", "long element")
	scanned := startInstance(t, program, "")
	scanned.run("out", "import", source.run("scanned.jsonl", "export", "--read", "fresh"))
	scanned.want(source.contents())
}

// trialType adds a row to the table of types when the program starts. With an edit of the table, nearly all packages would compile again.
const trialType = `package main

import (
	_ "unsafe"

	"github.com/ringraft/ringraft/internal/redis/datatype"
)

//go:linkname typeTable github.com/ringraft/ringraft/internal/redis/datatype.table
var typeTable []datatype.Type

func init() { typeTable = append(typeTable, datatype.Type{Name: "trial", Tag: 'y', Events: 'g'}) }
`

// buildWithTrialType builds the program with one more row in the table of types, and no other change.
func buildWithTrialType(t *testing.T) string {
	return cluster.ProgramWith(t, map[string]string{"cmd/ringraft/trialtype.go": trialType})
}

// storeTrialKey stores a set under the tag of the trial type.
func (n *instance) storeTrialKey(key string) {
	slot, err := transfer.NewSlot(transfer.Instant{}, nil, nil)
	n.check(err)
	op.Element{Key: []byte(key), Name: []byte("sadd"), Args: [][]byte{[]byte("member")}}.Apply(slot)
	root, _ := slot.Lookup([]byte(key))
	root.Value[0] = 'y'
	c, err := client.New(n.Context(), client.Config{Endpoints: []string{n.endpoint}, RequestTimeout: patience})
	n.check(err)
	defer c.Close()
	_, err = direct.Of(c).Ask(n.Context(), op.Replace{Key: []byte(key), Image: op.ImageOf(slot, []byte(key), root)}, client.Local)
	n.check(err)
}

func TestANewTypeIsCarriedOrFailsByName(t *testing.T) {
	t.Parallel()
	program := buildWithTrialType(t)
	source := startInstance(t, program, "", "RINGRAFT_ARCHIVE="+t.TempDir())
	source.storeTrialKey("k")
	source.expect("TYPE k => trial", "DUMP k => type trial", "SAVE => type trial")
	for _, args := range [][]string{{"export"}, {"export", "--read", "fresh"}, {"export", "--format", "rdb"}} {
		for program, text := range map[string]string{program: "its type trial", cluster.Program(t): "its type 'y' is unknown"} {
			tool := *source
			tool.program = program
			if messages, err := tool.try("out", args...); err == nil || !strings.Contains(messages, `key "k" in database 0: `+text) {
				t.Errorf("%q: %v, %q; want a failure with %q", args, err, messages, text)
			}
		}
	}
	source.write("line", `{"key":"k","type":"trial","elements":[["member"]]}`)
	if messages, err := source.try("out", "import", source.path("line")); err == nil || !strings.Contains(messages, `type: is "trial"`) {
		t.Errorf("import: %v, %q; want a failure that names the type", err, messages)
	}

	source.run("out", "snapshot", "save", source.path("backup"))
	target := startInstance(t, program, "")
	target.run("out", "snapshot", "restore", source.path("backup"))
	target.expect("TYPE k => trial")
	source.do("FLUSHALL")
	source.run("out", "undo", "--all", "--to", "before-flush", "--yes")
	source.expect("TYPE k => trial")
}
