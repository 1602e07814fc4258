package redisclients

import (
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// write counts up keys of all groups until stop is called.
func (r *realRedis) write() (stop func()) {
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; !stopped.Load(); time.Sleep(5 * time.Millisecond) {
			r.Eval(r.t.Context(), `for i = 1, 8 do redis.call('INCR', 'n' .. i) end redis.call('SELECT', 1) redis.call('LPUSH', 'log', 1)`, nil)
		}
	})
	stop = func() { stopped.Store(true); writer.Wait() }
	r.t.Cleanup(stop)
	return stop
}

// TestMigrateFollowsThroughKills of the follower, of nodes, and of the master. No INCR is lost or counts twice.
func TestMigrateFollowsThroughKills(t *testing.T) {
	t.Parallel()
	const config = "repl-backlog-size 64mb\n"
	master, d := startRedis(t, config), start(t)
	replica := startRedis(t, config+"replicaof "+strings.Replace(master.address, ":", " ", 1)+"\n")
	master.fill("copied", 600)
	master.must("MOVE", "copied3", 2)
	stop := master.write()
	follower := d.ringraft(t, "migrate", "follow", master.address).says("following")
	d.kill(t, 2)
	follower.Kill()
	master.fill("replayed", 200)
	master.must("EVAL", `redis.call('SET', 'kept', 1, 'PX', 20) redis.call('PERSIST', 'kept') redis.call('SELECT', 2) redis.call('FLUSHDB')`, 0)
	follower = d.ringraft(t, "migrate", "follow", master.address).says("following: 0 keys copied")
	d.kill(t, 3)
	master.must("CLIENT", "KILL", "TYPE", "replica")
	follower.says("connecting again")
	d.ringraft(t, "migrate", "verify", master.address).ends(0, " 0 differences")

	stop()
	follower.Kill()
	master.must("SET", "last", 1)
	eventually(t, "the replica has all", func() error { return replica.Get(t.Context(), "last").Err() })
	master.kill()
	replica.must("REPLICAOF", "NO", "ONE")
	master.run() // empty
	d.ringraft(t, "migrate", "follow", master.address).ends(1, "restarted", "offset", "--replace")
	replica.must("INCR", "n1")
	follower = d.ringraft(t, "migrate", "follow", replica.address).says("following: 0 keys copied")
	d.ringraft(t, "migrate", "finish").ends(0)
	follower.ends(0)
	wantContents(t, "finish", d.address(1), contentsAt(t, replica.address))
}

func TestMigrateCopiesAgainBeyondTheBacklog(t *testing.T) {
	t.Parallel()
	source, d := startRedis(t, "repl-backlog-size 16kb\nrepl-diskless-sync no\n"), startNodes(t, 1)
	source.must("SET", "deleted", 1)
	d.ringraft(t, "migrate", "follow", source.address).says("following").Kill()
	source.must("CLIENT", "KILL", "TYPE", "replica")
	source.must("DEL", "deleted")
	source.fill("k", 300)
	d.ringraft(t, "migrate", "follow", source.address).says("all is copied again").says("following").Kill()
	d.ringraft(t, "migrate", "finish", "--force").ends(0)
	wantContents(t, "finish", d.address(1), contentsAt(t, source.address))
}

// TestMigrateWithoutPSYNCAndBack also lets verify name each kind of difference.
func TestMigrateWithoutPSYNCAndBack(t *testing.T) {
	t.Parallel()
	source, d := startRedis(t, "rename-command PSYNC \"\"\nnotify-keyspace-events AE\n"), startNodes(t, 1)
	source.fill("k", 1200)
	follower := d.ringraft(t, "migrate", "follow", source.address).says("misses FLUSHALL").says("following:")
	source.must("RENAME", "k3", "renamed")
	cluster := &realRedis{Client: d.client(t, 1), t: t}
	eventually(t, "a change arrives", func() error { return cluster.Get(t.Context(), "renamed").Err() })
	source.must("XACK", "k3stream", "g", "1-1") // has no event
	d.ringraft(t, "migrate", "finish").ends(0)
	follower.ends(0)
	wantContents(t, "finish", d.address(1), contentsAt(t, source.address))

	cluster.must("EVAL", `local call = redis.call
		call('RENAME', 'renamed', 'ours') call('SET', 'k3set', 1) call('RPOPLPUSH', 'k3list', 'k3list') call('PERSIST', 'k3zset') call('XACK', 'k3stream', 'g', '3-0')`, 0)
	cluster.must("FUNCTION", "FLUSH")
	d.ringraft(t, "migrate", "verify", source.address).ends(4, `"renamed" of database 0: only in Redis`, `"ours" of database 0: only in Ringraft`,
		"a set in Redis, a string in", "the list differs", "never in Ringraft", "pending entries differ", "library is only in Redis", " 7 differences")

	d.ringraft(t, "migrate", "back", source.address).ends(1, "not empty")
	back := d.ringraft(t, "migrate", "back", source.address, "--replace").says("following")
	stop := cluster.write()
	eventually(t, "a change arrives", func() error { return source.Get(t.Context(), "n1").Err() })
	stop()
	cluster.must("DEL", "ours")
	back.signal(os.Interrupt).ends(0)
	wantContents(t, "back", source.address, contentsAt(t, d.address(1)))
}
