package keys

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

func TestSetThenGet(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "set", "greeting", "hello").Check(t, console.ExitDone, "version 1\n", "")
	s.Run(t, "set", "greeting", "hello", "-o", "json").Check(t, console.ExitDone, `{"key":"greeting","version":2}`+"\n", "")
	s.Run(t, "get", "greeting").Check(t, console.ExitDone, "hello", "")
	s.Run(t, "get", "absent").Check(t, console.ExitNotFound, "", "not found")
}

func TestValuesComeBackByteForByte(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	for name, value := range map[string]string{
		"empty": "", "newline": "a\n", "nul": "a\x00b", "every byte": string(every), "a dash": "-", "crlf": "\r\n", "large": strings.Repeat("v", op.DefaultMaxValue),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "value")
			if err := os.WriteFile(path, []byte(value), 0o600); err != nil {
				t.Fatal(err)
			}
			for from, set := range map[string]func(key string) clitest.Outcome{
				"standard input": func(key string) clitest.Outcome { return s.RunWith(t, value, "set", key, "-") },
				"input as file":  func(key string) clitest.Outcome { return s.RunWith(t, value, "set", key, "--value-file", "-") },
				"file":           func(key string) clitest.Outcome { return s.Run(t, "set", "--value-file", path, key) },
			} {
				key := name + " from " + from
				if o := set(key); o.Code != console.ExitDone {
					t.Fatalf("%s: exit code %d: %s", key, o.Code, o.Err)
				}
				s.Run(t, "get", key).Check(t, console.ExitDone, value, "")
			}
		})
	}
	s.RunWith(t, strings.Repeat("v", op.MaxValueLimit+1), "set", "larger", "-").Check(t, console.ExitUsage, "", "the most that any cluster accepts")
}

func TestArgumentsThatLookLikeFlags(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "--", "-key", "--value")
	s.Run(t, "get", "--", "-key").Check(t, console.ExitDone, "--value", "")
	s.Put(t, "", "--", "--", "--")
	s.Run(t, "get", "-o", "text", "--", "--").Check(t, console.ExitDone, "--", "")
	s.Put(t, "", "temperature", "-5")
	s.Run(t, "get", "temperature").Check(t, console.ExitDone, "-5", "")
	s.Put(t, "", "help", "me")
	s.Run(t, "get", "help").Check(t, console.ExitDone, "me", "")
}

func TestGetEndsItsLineOnATerminalOnly(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v")
	clitest.Invocation{Env: s.Env, Terminal: true}.Run(t, "get", "k").Check(t, console.ExitDone, "v\n", "")
}

func TestGetPrintsJSON(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "<&>é")
	s.Run(t, "get", "k", "-o", "json").Check(t, console.ExitDone, `{"key":"k","value":"<&>é","version":1,"ttl_ms":null}`+"\n", "")
	s.Put(t, "", "empty", "")
	s.Run(t, "get", "empty", "-o", "json").Check(t, console.ExitDone, `{"key":"empty","value":"","version":1,"ttl_ms":null}`+"\n", "")
	s.Put(t, "\xff\x00", "--key-base64", "/wA=", "-")
	s.Run(t, "get", "--key-base64", "/wA=", "-o", "json").
		Check(t, console.ExitDone, `{"key_base64":"/wA=","value_base64":"/wA=","version":1,"ttl_ms":null}`+"\n", "")
}

func TestTimeToLive(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v", "--ttl", "1h")
	var doc struct {
		TTL *int64 `json:"ttl_ms"`
	}
	s.Run(t, "ttl", "k", "-o", "json").Parse(t, &doc)
	if hour := time.Hour.Milliseconds(); doc.TTL == nil || *doc.TTL < 1 || *doc.TTL > hour {
		t.Errorf("ttl_ms = %v, want 1 to %d", doc.TTL, hour)
	}
	s.Put(t, "", "k", "w", "--keep-ttl")
	if o := s.Run(t, "ttl", "k"); o.Code != console.ExitDone || o.Out == "none\n" {
		t.Errorf("after --keep-ttl: exit code %d, output %q; want a number", o.Code, o.Out)
	}
	s.Run(t, "expire", "k", "never").Check(t, console.ExitDone, "", "")
	s.Run(t, "ttl", "k").Check(t, console.ExitDone, "none\n", "")
	s.Run(t, "ttl", "k", "-o", "json").Check(t, console.ExitDone, `{"key":"k","ttl_ms":null}`+"\n", "")
	s.Run(t, "expire", "k", "2h").Check(t, console.ExitDone, "", "")
	if o := s.Run(t, "ttl", "k"); o.Code != console.ExitDone || o.Out == "none\n" {
		t.Errorf("after expire: exit code %d, output %q; want a number", o.Code, o.Out)
	}
	s.Run(t, "ttl", "absent").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "expire", "absent", "1s").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "expire", "absent", "never").Check(t, console.ExitNotFound, "", "not found")
}

func TestCountsOfKeys(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "a", "1")
	s.Run(t, "exists", "a", "b").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "exists", "a", "b", "-o", "json").
		Check(t, console.ExitDone, `{"count":1,"keys":[{"key":"a","exists":true},{"key":"b","exists":false}]}`+"\n", "")
	s.Run(t, "exists", "b").Check(t, console.ExitNotFound, "0\n", "not found")
	s.Run(t, "del", "a", "b").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "del", "a").Check(t, console.ExitDone, "0\n", "")
	s.Put(t, "", "a", "1")
	s.Run(t, "del", "a", "-o", "json").Check(t, console.ExitDone, `{"deleted":1,"keys":[{"key":"a","deleted":true,"version":4}]}`+"\n", "")
}

func TestIncr(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "incr", "n").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "incr", "n", "10").Check(t, console.ExitDone, "11\n", "")
	s.Run(t, "incr", "n", "-5").Check(t, console.ExitDone, "6\n", "")
	s.Run(t, "incr", "n", "--", "-5").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "incr", "n", "-o", "json").Check(t, console.ExitDone, `{"key":"n","number":2}`+"\n", "")
	s.Put(t, "", "n", "many")
	s.Run(t, "incr", "n").Check(t, console.ExitCondition, "", "is not an integer")
}

func TestDelOfSomeKeysDoesNotSayThatNothingHappened(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "a", "1")
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if o, ok := req.Op.(op.MDelete); ok && string(o.Keys[0]) != "a" {
			return &proxy.Fault{Err: op.Unavailable("no leader")}
		}
		return nil
	})
	s.Run(t, "del", "a", "b", "c", "d", "--timeout", "3s").Check(t, console.ExitFailed, "1\n", "no leader")
}

func TestRedisCommandsOnCollections(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "redis", "hset", "user:7", "name", "ann").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "redis", "hget", "user:7", "name").Check(t, console.ExitDone, "ann\n", "")
	s.Run(t, "redis", "hget", "user:7", "city").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "redis", "rpush", "jobs", "one", "two").Check(t, console.ExitDone, "2\n", "")
	s.Run(t, "redis", "lrange", "jobs", "0", "-1").Check(t, console.ExitDone, "one\ntwo\n", "")
	s.Run(t, "redis", "lrange", "jobs", "0", "-1", "-o", "json").Check(t, console.ExitDone, `{"key":"jobs","found":true,"version":1,"list":["one","two"]}`+"\n", "")
	s.Run(t, "redis", "rpush", "jobs", "x", "--if-version", "9").Check(t, console.ExitCondition, "", "condition not met")
	s.Run(t, "redis", "hset", "user:7", "city", "Oslo", "--if-present", "--ttl", "1h").Check(t, console.ExitDone, "1\n", "")
	if ttlOf(t, s, "user:7") == 0 {
		t.Error("the hash does not expire")
	}
	const txn = `{"if":[{"key":"jobs","command":{"name":"llen"},"at_most":2}],"then":[{"command":{"key":"user:7","name":"hincrby","args":["n","5"]}},{"command":{"key":"user:7","name":"hget","args":["n"]}},{"command":{"key":"jobs","name":"lrange","args":["0","0"]}}]}`
	var done struct {
		Results []struct {
			Found  bool
			Number int
			Value  string
			List   []string
		}
	}
	s.RunWith(t, txn, "txn").Parse(t, &done)
	if got := fmt.Sprint(done); got != "{[{true 5  []} {true 0 5 []} {true 0  [one]}]}" {
		t.Errorf("transaction: %s", got)
	}
	s.Run(t, "redis", "hdel", "user:7", "n").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "elements", "user:7").Check(t, console.ExitDone, "city\tOslo\nname\tann\n", "")
	s.Run(t, "elements", "jobs", "-o", "json").Check(t, console.ExitDone, `{"list":["one"]}`+"\n"+`{"list":["two"]}`+"\n", "")
	s.Run(t, "elements", "nobody").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "redis", "lpush", "user:7", "x").Check(t, console.ExitCondition, "", "wrong kind")
	s.Run(t, "redis", "lrange", "jobs", "0", "x").Check(t, console.ExitCondition, "", "not an integer")
	s.Run(t, "redis", "get", "jobs").Check(t, console.ExitUsage, "", "no command")
	s.Run(t, "get", "jobs").Check(t, console.ExitCondition, "", "wrong kind")
	s.Run(t, "export", "--prefix", "jobs").Check(t, console.ExitDone, `{"key":"jobs","type":"list","elements":[["one"],["two"]]}`+"\n", "1 records")
}
