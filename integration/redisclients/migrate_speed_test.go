package redisclients

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

var importMB = flag.Int("import-mb", 0, "run TestMigrateImportSpeed with a dump of about this `size`")

var firstLoadKeys = flag.Int("first-load-keys", 0, "run TestFirstLoadSpeed with this `number` of keys or commands")

// Each of these scripts runs about 10,000 commands. ARGV[1] counts those before, and ARGV[2] is a value.
const (
	expiringStrings = `for i = 1, 10000 do redis.call('SET', 'key:' .. ARGV[1] + i, ARGV[2], 'EX', 86400) end`
	sessions        = `for i = ARGV[1] + 1, ARGV[1] + 5000 do
		redis.call('HSET', 'session:' .. i, 'user', i, 'token', ARGV[2]:sub(1, 32), 'seen', i)
		redis.call('EXPIRE', 'session:' .. i, 86400)
	end`
	scatteredWrites = `math.randomseed(ARGV[1])
	local call, value = redis.call, ARGV[2]:sub(1, 40)
	local function pick(name, n) return name .. math.random(n) end
	for i = 1, 1250 do
		call('INCR', pick('count:', 50000))
		call('HSET', pick('user:', 50000), pick('field', 10), value)
		call('EXPIRE', pick('user:', 50000), 86400)
		call('ZADD', pick('board:', 100), math.random(1000000), pick('member', 50000))
		call('LPUSH', pick('list:', 1000), value)
		call('RPOP', pick('list:', 1000))
		call('SADD', pick('set:', 5000), pick('member', 1000))
		call('SET', pick('string:', 50000), value, 'EX', 86400)
	end`
	queuedJobs = `local call = redis.call
	for i = 1, 1000 do
		local id = call('INCR', 'queue:id')
		local job = 'queue:' .. id
		call('HSET', job, 'name', 'job', 'data', ARGV[2]:sub(1, 100))
		call('LPUSH', 'queue:wait', id)
		call('XADD', 'queue:events', 'MAXLEN', '~', 10000, '*', 'event', 'added', 'job', id)
		call('RPOPLPUSH', 'queue:wait', 'queue:active')
		call('SET', job .. ':lock', 'token', 'PX', 30000)
		call('DEL', job .. ':lock')
		call('LREM', 'queue:active', -1, id)
		call('ZADD', 'queue:completed', id, id)
		call('HSET', job, 'result', 'null')
	end`
)

// mixedKeys writes a megabyte in about 1,000 keys of all types. Values are cut from random bytes, so the dump cannot compress them.
const mixedKeys = `local call, n = redis.call, 0
	local function key() n = n + 1 return 'key:' .. ARGV[1] .. ':' .. n end
	local function value(size) local at = math.random(#ARGV[2] - size) return ARGV[2]:sub(at, at + size - 1) end
	for _ = 1, 27 do
		for i = 1, 22 do call('SET', key(), value(i <= 2 and 4096 or 256), 'EX', 86400) end
		for _ = 1, 10 do local k = key() for i = 1, 10 do call('HSET', k, 'field' .. i, value(64)) end end
		local list, set, sorted, stream = key(), key(), key(), key()
		for i = 1, 50 do
			call('RPUSH', list, value(200)) call('SADD', set, value(32)) call('ZADD', sorted, i, value(32)) call('XADD', stream, i, 'data', value(48))
		end
	end`

// TestMigrateImportSpeed measures the import of a real server's dump.
func TestMigrateImportSpeed(t *testing.T) {
	if *importMB == 0 {
		t.Skip("run it with -v -import-mb 1000")
	}
	source, pool := startRedis(t, ""), make([]byte, 1<<20)
	rand.Read(pool)
	for i := range *importMB {
		source.must("EVAL", mixedKeys, 0, i, pool)
	}
	source.must("SAVE")
	keys, dump := source.must("DBSIZE"), filepath.Join(source.dir, "dump.rdb")
	stat, err := os.Stat(dump)
	if source.kill(); err != nil {
		t.Fatal(err)
	}
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			d := startNodes(t, nodes)
			d.ringraft(t, "cluster", "config", "set", "max-bytes", "1024GiB").ends(0)
			begun, p := time.Now(), d.ringraft(t, "import", dump).ends(0)
			megabytes, state := float64(stat.Size())/1e6, p.Cmd.ProcessState
			t.Logf("%.0f MB in %d keys at %.1f MB/s; the importer took %.1f s of CPU and %d MB", megabytes, keys, megabytes/time.Since(begun).Seconds(),
				(state.UserTime() + state.SystemTime()).Seconds(), state.SysUsage().(*syscall.Rusage).Maxrss*1024/1e6)
			if got := d.client(t, 1).DBSize(t.Context()).Val(); got != keys {
				t.Errorf("%d keys, want %d", got, keys)
			}
		})
	}
}

// TestFirstLoadSpeed measures a start with a real server's files, and that server's own restart.
func TestFirstLoadSpeed(t *testing.T) {
	if *firstLoadKeys == 0 {
		t.Skip("run it with -v -first-load-keys 3000000")
	}
	path := cluster.Program(t)
	for _, load := range []struct{ name, appendOnly, script string }{
		{"dump", "no", expiringStrings},
		{"strings", "yes", expiringStrings},
		{"sessions", "yes", sessions},
		{"scattered", "yes", scatteredWrites},
		{"jobs", "yes", queuedJobs},
	} {
		t.Run(load.name, func(t *testing.T) {
			source := startRedis(t, "appendonly "+load.appendOnly+"\nauto-aof-rewrite-percentage 0")
			value := make([]byte, 200)
			rand.Read(value)
			for first := 0; first < *firstLoadKeys; first += 10_000 {
				source.must("EVAL", load.script, 0, first, value)
			}
			keys := source.must("DBSIZE")
			source.must("SAVE")
			source.kill()
			begun := time.Now()
			source.run()
			t.Logf("Redis loads %d keys in %.1f s", keys, time.Since(begun).Seconds())
			source.kill()

			begun = time.Now()
			node := startProcess(t, &exec.Cmd{Path: path, Args: []string{"redis-server", "redis.conf"}, Dir: source.dir})
			for source.DBSize(t.Context()).Err() != nil {
				node.mustRun()
				time.Sleep(100 * time.Millisecond)
			}
			t.Logf("Ringraft loads them in %.1f s", time.Since(begun).Seconds())
			if got := source.must("DBSIZE"); got != keys {
				t.Errorf("%d keys, want %d", got, keys)
			}
		})
	}
}
