package redisclients

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

var importMB = flag.Int("import-mb", 0, "run TestMigrateImportSpeed with a dump of about this `size`")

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
