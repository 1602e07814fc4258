package redisclients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
)

// In each round, a client adds the round's number to twelve sets: by pipeline, transaction, script and single commands. Then it reads
// their sizes, which show a lost write or an old read. It reports a round with an error as "lost", and repeats it.

func clusterClient(addresses string, l login, readsReplicas bool) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: strings.Split(addresses, ","), Password: l.password, TLSConfig: l.tls, ReadOnly: readsReplicas,
		ReadTimeout: time.Minute, DialTimeout: time.Minute, // for a busy machine
	})
}

func goRedisClusterWork(readsReplicas bool) work {
	return func(until context.Context, addresses string, j *job) error {
		c := clusterClient(addresses, j.login, readsReplicas)
		defer c.Close()
		for done := int64(0); until.Err() == nil; <-time.After(50 * time.Millisecond) {
			sizes, err := addToSets(context.WithoutCancel(until), c, j.name, done)
			if err != nil {
				_ = os.WriteFile(j.said, []byte(err.Error()), 0o600) // only for the log
				j.report("lost")
				c.ReloadState(until) // by itself, it waits a minute after the death of a node
				continue
			}
			done++
			if slices.Min(sizes) != done || slices.Max(sizes) != done {
				return fmt.Errorf("the sets have %v members, want %d", sizes, done)
			}
			j.report("done")
		}
		return nil
	}
}

func addToSets(ctx context.Context, c *redis.ClusterClient, name string, member int64) (sizes []int64, err error) {
	var keys []string
	for k := range 12 {
		keys = append(keys, fmt.Sprint(name, ":", k))
	}
	addTo := func(keys []string) func(redis.Pipeliner) error {
		return func(p redis.Pipeliner) error {
			for _, key := range keys {
				p.SAdd(ctx, key, member)
			}
			return nil
		}
	}
	_, pipelineErr := c.Pipelined(ctx, addTo(keys[3:]))
	_, transactionErr := c.TxPipelined(ctx, addTo(keys[2:3]))
	script := c.Eval(ctx, "return redis.call('sadd', KEYS[1], ARGV[1])", keys[1:2], member)
	single := c.SAdd(ctx, keys[0], member)
	if err := errors.Join(pipelineErr, transactionErr, script.Err(), single.Err()); err != nil {
		return nil, err
	}
	for _, key := range keys {
		size, err := c.SCard(ctx, key).Result()
		if err != nil {
			return nil, err
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}

func clusterLibraries(t *testing.T) []library {
	all := []library{{name: "go-redis", work: goRedisClusterWork(false)}, {name: "go-redis at replicas", work: goRedisClusterWork(true)}}
	if npmLibraries(t) != nil {
		all = append(all, library{name: "ioredis", work: nodeJS("cluster.js")})
	}
	if installPython(t) {
		all = append(all, library{name: "redis-py", work: python("cluster.py")})
	}
	return all
}

// TestClusterClients allows errors only after a kill.
func TestClusterClients(t *testing.T) {
	t.Parallel()
	libraries := clusterLibraries(t)
	ringraft := cluster.Program(t)
	f := newFleet(t, ringraft, "--groups", "2", "--heartbeat", "2s", "--archive", t.TempDir())
	f.clusterPorts = true
	f.form(4)
	addresses := f.nodes[0].cluster + "," + f.nodes[1].cluster
	var jobs []*job
	for _, l := range libraries {
		l.login = f.admin
		jobs = append(jobs, l.begin(t, addresses))
	}
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"the start", func() {}},
		{"a leader's move", func() { f.run("cluster", "transfer", "1") }},
		{"a split", func() {
			f.run("cluster", "groups", "4")
			f.run("cluster", "watch", "--until-settled")
		}},
		{"a drain with removal", func() { f.drainAndRemove(f.masterOf("go-redis:0")) }},
	} {
		begun := time.Now()
		step.do()
		allProceed(t, jobs)
		t.Logf("%s: %v", step.name, time.Since(begun))
		for _, j := range jobs {
			if failed := j.lost.Swap(0); failed > 0 {
				t.Errorf("%s: %d errors in %s", step.name, failed, j.name)
			}
		}
	}
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		n := f.masterOf("go-redis:0")
		<-n.process.signal(signal).Ended()
		allProceed(t, jobs)
		f.start(n)
		f.awaitHealth()
	}
	allProceed(t, jobs)
	for _, j := range jobs {
		j.end()
		<-j.ended
		if j.err != nil {
			t.Errorf("%s: %v", j.name, j.err)
		}
	}
	f.checkWithRedisCLI(12 * len(jobs))
	f.flushEachMaster()
	f.run("undo", "--db", "0", "--to", "before-flush", "--yes", "--timeout", patience.String())
	f.checkWithRedisCLI(12 * len(jobs))
}

// flushEachMaster takes one after the other, as redis-py does.
func (f *fleet) flushEachMaster() {
	for _, n := range f.nodes {
		c := open(f.t, redis.NewClient(&redis.Options{Addr: n.cluster, Password: f.admin.password, TLSConfig: f.admin.tls, ReadTimeout: patience}))
		err := c.FlushAll(f.t.Context()).Err()
		if err != nil && !redis.HasErrorPrefix(err, "READONLY") {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) masterOf(key string) *fleetNode {
	c := clusterClient(f.nodes[0].cluster, f.admin, false)
	defer c.Close()
	master, err := c.MasterForKey(f.t.Context(), key)
	if err != nil {
		f.t.Fatal(err)
	}
	return f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n.cluster == master.Options().Addr })]
}

func (f *fleet) drainAndRemove(n *fleetNode) {
	f.run("cluster", "drain", n.id, "--wait", patience.String())
	f.nodes = slices.DeleteFunc(f.nodes, func(other *fleetNode) bool { return other == n })
	f.run("cluster", "remove", n.id)
	n.process.ends(0)
}

// checkWithRedisCLI waits for a moment in which no leader moves.
func (f *fleet) checkWithRedisCLI(keys int) {
	eventually(f.t, "redis-cli finds each key and slot once", func() error {
		out, err := tryTool(f.t, "redis-cli", "", "--tls", "--cacert", f.admin.caFile, "-a", f.admin.password, "--cluster", "check", f.nodes[0].cluster)
		for _, want := range []string{fmt.Sprintf("[OK] %d keys in", keys), "All nodes agree", "All 16384 slots covered"} {
			if !strings.Contains(out, want) {
				return fmt.Errorf("no %q in %s (%v)", want, out, err)
			}
		}
		return err
	})
}
