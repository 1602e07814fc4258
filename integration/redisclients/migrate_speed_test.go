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
)

var importMB = flag.Int("import-mb", 0, "run TestMigrateImportSpeed with a dump of about this `size`")

var firstLoadKeys = flag.Int("first-load-keys", 0, "run TestFirstLoadSpeed with this `number` of keys")

// expiringStrings writes 10,000 keys.
const expiringStrings = `for i = 1, 10000 do redis.call('SET', 'key:' .. ARGV[1] + i, ARGV[2], 'EX', 86400) end`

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
			megabytes, state := float64(stat.Size())/1e6, p.ProcessState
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
	path, err := program()
	if err != nil {
		t.Fatal(err)
	}
	for _, appendOnly := range []string{"no", "yes"} {
		t.Run("appendonly "+appendOnly, func(t *testing.T) {
			source := startRedis(t, "appendonly "+appendOnly)
			value := make([]byte, 200)
			rand.Read(value)
			for first := 0; first < *firstLoadKeys; first += 10_000 {
				source.must("EVAL", expiringStrings, 0, first, value)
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
