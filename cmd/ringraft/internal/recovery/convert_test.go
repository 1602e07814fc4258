package recovery

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/server"
)

// hashedCluster is one side of a conversion.
type hashedCluster struct {
	t      *testing.T
	shell  clitest.Shell
	client *client.Client
	redis  redis.Conn
	http   string
}

func newHashedCluster(t *testing.T, hash op.Hash, clockOffset time.Duration) *hashedCluster {
	clock := func() int64 { return time.Now().Add(clockOffset).UnixMilli() }
	local := server.NewLocal(t, server.LocalConfig{Groups: 3, Slots: hash.String(), Clock: clock})
	c := &hashedCluster{t: t, http: local.HTTP()[0]}
	c.shell.Env = map[string]string{"RINGRAFT_ENDPOINTS": local.Endpoints()[0], "RINGRAFT_TIMEOUT": "2m"}
	var err error
	c.client, err = client.New(t.Context(), client.Config{Endpoints: local.Endpoints(), RequestTimeout: 2 * time.Minute})
	c.must(err)
	t.Cleanup(func() { c.client.Close() })
	c.redis, err = redis.Dial("tcp", local.Redis()[0])
	c.must(err)
	t.Cleanup(func() { c.redis.Close() })
	return c
}

func (c *hashedCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *hashedCluster) do(name string, args ...any) string {
	c.t.Helper()
	reply, err := c.redis.Do(name, args...)
	c.must(err)
	return fmt.Sprintf("%s", reply)
}

func (c *hashedCluster) request(method, key string, header http.Header) http.Header {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+c.http+"/"+key, nil)
	c.must(err)
	req.Header = header
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	c.must(err)
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		c.t.Fatalf("%s %s: %s", method, key, res.Status)
	}
	return res.Header
}

func (c *hashedCluster) save() string {
	c.t.Helper()
	file := filepath.Join(c.t.TempDir(), "backup")
	c.shell.Run(c.t, "snapshot", "save", file).Check(c.t, 0, "", "")
	return file
}

func (c *hashedCluster) restore(code int, message string, args ...string) {
	c.t.Helper()
	got := c.shell.Run(c.t, append([]string{"snapshot", "restore"}, args...)...)
	if got.Code != code || !strings.Contains(got.Err, message) {
		c.t.Fatalf("restore %q: got %+v, want exit code %d and %q", args, got, code, message)
	}
}

func (c *hashedCluster) acquire(name string) uint64 {
	c.t.Helper()
	grant, err := c.client.Acquire(c.t.Context(), name, client.LockTTL(time.Hour))
	c.must(err)
	return grant.Token
}

// namesInSlot returns names that a hash puts into one slot. Under the other hash they are alone, so their versions and ids are equal.
func namesInSlot(hash op.Hash, n int) (names []string) {
	for i := 0; len(names) < n; i++ {
		if name := fmt.Sprint("name", i); hash.SlotOf([]byte(name)) == 7 {
			names = append(names, name)
		}
	}
	return names
}

func TestConversionKeepsDataAndTokens(t *testing.T) {
	t.Parallel()
	for from, to := range map[op.Hash]op.Hash{op.XXHash: op.RedisHash, op.RedisHash: op.XXHash} {
		t.Run("to "+to.String(), func(t *testing.T) {
			t.Parallel()
			source := newHashedCluster(t, from, 0)
			target := newHashedCluster(t, to, -1000*time.Hour)
			source.restore(0, "", source.save()) // its versions are now far ahead of the target's clock
			names := namesInSlot(to, 12)
			reads := fillRedisTypes(source, names[:8])
			checkNative := fillNativeTypes(source, names[8:])
			file := source.save()

			target.restore(0, "all records are converted", file)
			for _, c := range []*hashedCluster{source, target} {
				c.do("LPUSH", names[0], "later")
				c.do("DEL", names[1])
			}
			for _, read := range reads {
				if got, want := target.do(read[0].(string), read[1:]...), source.do(read[0].(string), read[1:]...); got != want {
					t.Errorf("%v: got %.200s, want %.200s", read, got, want)
				}
			}
			checkNative(target)
			var inspected struct{ Hash string }
			target.shell.Run(t, "snapshot", "inspect", target.save(), "-o", "json").Parse(t, &inspected)
			if inspected.Hash != to.String() {
				t.Errorf("the next backup names the hash %q, want %s", inspected.Hash, to)
			}
		})
	}
}

// fillRedisTypes writes collections and a string that have pages, and returns the commands that read everything.
func fillRedisTypes(c *hashedCluster, names []string) [][]any {
	for i, command := range []string{"RPUSH", "RPUSH", "HSET", "SADD", "ZADD"} {
		args := []any{names[i]}
		for n := range 500 {
			args = append(args, n, fmt.Sprintf("%s %050d", names[i], n))
		}
		c.do(command, args...)
	}
	c.do("HEXPIRE", names[2], 9000, "FIELDS", 1, 5)
	c.do("XADD", names[5], "1-1", "field", strings.Repeat("v", 20_000))
	c.do("XGROUP", "CREATE", names[5], "group", 0)
	c.do("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", names[5], ">")
	c.do("SETRANGE", names[6], 100_000, "end")
	c.do("SET", names[7], "value", "EX", 9000)
	c.do("SET", "", "empty")
	c.do("COPY", names[0], "copy", "DB", 3)
	c.do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('seven', function() return 7 end)")
	return [][]any{
		{"LRANGE", names[0], 0, -1}, {"HGETALL", names[2]}, {"HPEXPIRETIME", names[2], "FIELDS", 1, 5}, {"SMEMBERS", names[3]},
		{"ZRANGE", names[4], 0, -1, "WITHSCORES"}, {"XRANGE", names[5], "-", "+"}, {"XPENDING", names[5], "group"},
		{"MGET", names[6], names[7], ""}, {"PEXPIRETIME", names[7]}, {"FCALL", "seven", 0}, {"DBSIZE"}, {"SELECT", 3}, {"LRANGE", "copy", 0, -1},
	}
}

// fillNativeTypes writes what Redis does not have, and returns a function that looks for it.
func fillNativeTypes(c *hashedCluster, locks []string) (check func(*hashedCluster)) {
	ctx := c.t.Context()
	tokens := map[string]uint64{}
	for _, name := range locks {
		tokens[name] = c.acquire(name)
	}
	rate := client.Rate{Units: 1, Per: time.Hour}
	_, err := c.client.Take(ctx, "limit", 1, rate)
	c.must(err)
	_, err = queue.New(c.client, "mail").PushAll(ctx, make([]queue.Job, 300))
	c.must(err)
	c.request("PUT", "picture", http.Header{"Content-Type": {"image/png"}})
	return func(c *hashedCluster) {
		for name, token := range tokens {
			c.must(c.client.Release(ctx, name, token))
			if next := c.acquire(name); next <= token {
				c.t.Errorf("%s: token %d follows %d", name, next, token)
			}
		}
		if taken, err := c.client.Take(ctx, "limit", 1, rate); err != nil || taken.OK {
			c.t.Errorf("the rate limit is not used up: %+v, %v", taken, err)
		}
		jobs := 0
		for _, err := range queue.New(c.client, "mail").Jobs(ctx, queue.StateReady) {
			c.must(err)
			jobs++
		}
		if jobs != 300 {
			c.t.Errorf("got %d jobs, want 300", jobs)
		}
		if got := c.request("GET", "picture", http.Header{"Accept": {"application/octet-stream"}}).Get("Content-Type"); got != "image/png" {
			c.t.Errorf("got the media type %q, want image/png", got)
		}
	}
}

// The backup has no record of the lock, and the new cluster's clock is no help.
func TestConversionKeepsTheTokensOfReleasedLocks(t *testing.T) {
	t.Parallel()
	source := newHashedCluster(t, op.XXHash, 0)
	target := newHashedCluster(t, op.RedisHash, -1000*time.Hour)
	source.restore(0, "", source.save())
	token := source.acquire("lock")
	source.must(source.client.Release(t.Context(), "lock", token))
	target.restore(0, "", source.save(), "--convert")
	if next := target.acquire("lock"); next <= token {
		t.Errorf("token %d follows %d", next, token)
	}
}

func TestConversionNamesWhatItCannotMove(t *testing.T) {
	t.Parallel()
	source := newHashedCluster(t, op.XXHash, 0)
	target := newHashedCluster(t, op.RedisHash, 0)
	outbox := source.client.OutboxAt("orders")
	emit := func(key string) {
		_, err := outbox.Emit(t.Context(), key, []byte("event"))
		source.must(err)
	}
	drain := func(group string) {
		source.must(outbox.Consume(t.Context(), group, func(context.Context, client.OutboxEvent) error { return nil }, client.UntilEmpty()))
	}
	emit("a")
	target.restore(console.ExitCondition, `["orders"] have unhandled events`, source.save(), "--convert")
	drain("slow")
	emit("b") // in a slot that this group has never read
	drain("fast")
	target.restore(console.ExitCondition, `["orders"] have unhandled events`, source.save(), "--convert")
	drain("slow")
	target.restore(console.ExitCondition, "add --convert", source.save())
	source.request("PUT", "key", http.Header{"Idempotency-Key": {"once"}})
	file := source.save()
	target.restore(console.ExitCondition, "add --convert", file)
	target.restore(console.ExitCondition, "1 HTTP idempotency keys", file, "--convert")
	target.restore(0, `2 stored events are left out, of "orders"`, file, "--convert", "--discard-idempotency-keys")
}
