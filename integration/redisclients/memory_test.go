package redisclients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

var sharedMiB = flag.Int("shared-mib", 8, "the cluster of TestCacheSessionsAndJobsShareACluster holds so many `MiB`")

// TestCacheSessionsAndJobsShareACluster lets a cache overflow the memory ten times, while each node is killed and somebody flushes.
// The first half is bounded by its quota, and the second half by the groups' limits.
func TestCacheSessionsAndJobsShareACluster(t *testing.T) {
	t.Parallel()
	const entry, rounds = 8 << 10, 4
	sessions, memory := *sharedMiB*125, *sharedMiB<<20
	needPackages(t)
	d, ctx := start(t), t.Context()
	for _, line := range []string{
		fmt.Sprint("cluster config set max-bytes ", memory/4), "cluster config set maxmemory-policy allkeys-lru",
		fmt.Sprint("rule set cache: --evict lru --max-bytes ", memory/2),
		"rule set --db 1 --evict never --no-flush", "rule set {bullmq}: --evict never --no-flush",
	} {
		d.ringraft(t, strings.Fields(line)...).ends(0)
	}
	address := d.balance(t)
	cache, logins := open(t, redis.NewClient(&redis.Options{Addr: address})), open(t, redis.NewClient(&redis.Options{Addr: address, DB: 1}))
	writeAll(t, logins, sessions, func(p redis.Pipeliner, i int) { p.Do(ctx, "SET", fmt.Sprint("session:", i), i, "EX", 3600) })
	jobs := library{name: "BullMQ", work: nodeJS("bullmq.js")}.begin(t, address)
	within(t, 3*patience, "BullMQ works", jobs.proceeds(t))
	body := strings.Repeat("x", entry/4)
	for round := range rounds {
		if round == rounds/2 {
			eventually(t, "a flush succeeds", func() error { return cache.FlushAll(ctx).Err() })
			if left, err := cache.Keys(ctx, "cache:*").Result(); len(left) > 0 || err != nil {
				t.Fatalf("%d cached keys after the flush, %v", len(left), err)
			}
			d.ringraft(t, "rule", "set", "cache:", "--max-bytes", "0").ends(0)
		}
		if round > 0 {
			d.leader(t)
			d.kill(t, round)
		}
		writeAll(t, cache, 10*memory/entry/rounds, func(p redis.Pipeliner, i int) {
			p.HSet(ctx, fmt.Sprint("cache:", round, ":", i), "a", body, "b", body, "c", body, "d", body)
		})
		within(t, 3*patience, "BullMQ works", jobs.proceeds(t))
	}
	jobs.end()
	if <-jobs.ended; jobs.err != nil {
		t.Errorf("BullMQ: %v", jobs.err)
	}
	d.leader(t)
	if left, err := logins.Keys(ctx, "session:*").Result(); len(left) != sessions {
		t.Errorf("%d sessions, %v; want %d", len(left), err, sessions)
	}
	if left, err := cache.Keys(ctx, "cache:*").Result(); len(left) <= memory/2/entry || len(left) > memory/entry {
		t.Errorf("%d cached keys, %v; want the memory full", len(left), err)
	}
	d.ringraft(t, "cluster", "events").ends(0, `FLUSHALL by user "default" from 127.`)
}

// writeAll sends n writes in pipelines, and repeats those that fail for other reasons than memory.
func writeAll(t *testing.T, c *redis.Client, n int, write func(p redis.Pipeliner, i int)) {
	t.Helper()
	const batch = 50
	for first := 0; first < n; first += batch {
		eventually(t, "a pipeline succeeds", func() error {
			p := c.Pipeline()
			for i := first; i < min(first+batch, n); i++ {
				write(p, i)
			}
			_, err := p.Exec(t.Context())
			if redis.HasErrorPrefix(err, "OOM") {
				t.Fatal(err)
			}
			return err
		})
	}
}

var traceLength = flag.Int("hit-requests", 0, "TestHitRate replays so many `requests`")

// TestHitRate replays one skewed trace on a cache of hashes in Redis, and in a cluster that holds as many keys.
func TestHitRate(t *testing.T) {
	if *traceLength == 0 {
		t.Skip("needs -hit-requests")
	}
	const keyBytes = 64 + len("page:0000000") + 234 // logical
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		t.Run(policy, func(t *testing.T) {
			theirs, keys := replayTrace(t, startRedis(t, "maxmemory 12mb\nhash-max-listpack-value 256\nmaxmemory-policy "+policy).Client)
			c := start(t).client(t, 1)
			if err := c.Do(t.Context(), "CONFIG", "SET", "maxmemory", keys*int64(keyBytes), "maxmemory-policy", policy).Err(); err != nil {
				t.Fatal(err)
			}
			ours, held := replayTrace(t, c)
			t.Logf("hits: Ringraft %.2f %% with %d keys, Redis %.2f %% with %d keys", ours, held, theirs, keys)
			if held > keys || policy == "allkeys-lru" && ours < theirs {
				t.Error("want at least the hit rate of Redis, with no more keys")
			}
		})
	}
}

// replayTrace reads keys, and writes those that it misses. It returns the hit rate of the second half in percent.
func replayTrace(t *testing.T, c *redis.Client) (rate float64, keys int64) {
	const batch = 200
	ctx, zipf, hits := t.Context(), rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.01, 10, 1e6), 0
	for done := 0; done < *traceLength; done += batch {
		reads, writes := c.Pipeline(), c.Pipeline()
		for range batch {
			reads.HGetAll(ctx, fmt.Sprintf("page:%07d", zipf.Uint64()))
		}
		replies, err := reads.Exec(ctx)
		for _, reply := range replies {
			if len(reply.(*redis.MapStringStringCmd).Val()) == 0 {
				writes.Do(ctx, "HSET", reply.Args()[1], "body", strings.Repeat("x", 200))
			} else if done >= *traceLength/2 {
				hits++
			}
		}
		if err == nil {
			_, err = writes.Exec(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return 200 * float64(hits) / float64(*traceLength), c.DBSize(ctx).Val()
}

var ruleRounds = flag.Int("rule-rounds", 0, "TestRuleSpeed measures so many `rounds`")

// TestRuleSpeed measures a cluster with ten rules and one without, in turn. It reports the median ratio of their rates.
func TestRuleSpeed(t *testing.T) {
	if *ruleRounds == 0 {
		t.Skip("needs -rule-rounds")
	}
	clusters := [2]*dev{start(t), start(t)}
	for _, prefix := range strings.Fields("bull: cache: cache:page: cache:user: cart: lock: queue: rate: session: stat:") {
		clusters[1].ringraft(t, "rule", "set", prefix, "--evict", "lru", "--max-bytes", "100MiB").ends(0)
	}
	value := strings.Repeat("v", 128)
	for _, load := range []string{"-n 30000 SET cache:page:__rand_int__ " + value, "-n 20000 HSET cache:user:__rand_int__ f " + value, "-n 400000 -P 16 GET cache:page:__rand_int__"} {
		var ratios []float64
		var cpu [2]time.Duration
		args := strings.Fields(load)
		for round := range *ruleRounds {
			var took [2]time.Duration
			for _, i := range []int{round % 2, 1 - round%2} {
				began, before := time.Now(), clusters[i].cpu(t)
				startProcess(t, exec.Command("redis-benchmark", append([]string{"-p", clusters[i].port(1 + round%nodes), "-c", "256", "-r", "100000", "-q"}, args...)...)).ends(0)
				took[i], cpu[i] = time.Since(began), cpu[i]+clusters[i].cpu(t)-before
			}
			ratios = append(ratios, took[0].Seconds()/took[1].Seconds())
		}
		slices.Sort(ratios)
		each, _ := strconv.Atoi(args[1])
		n := len(ratios)
		t.Logf("%.24s: %.3f of the rate (quartiles %.2f, %.2f); CPU per command %v with rules, %v without",
			load, ratios[n/2], ratios[n/4], ratios[n*3/4], cpu[1]/time.Duration(n*each), cpu[0]/time.Duration(n*each))
	}
}

// cpu returns the processor time of all nodes.
func (d *dev) cpu(t *testing.T) (sum time.Duration) {
	const userAndSystem, tick = 13, 10 * time.Millisecond
	for node := 1; node <= d.nodes; node++ {
		for _, field := range strings.Fields(string(readFile(t, "/proc", strconv.Itoa(d.pid(t, node)), "stat")))[userAndSystem:][:2] {
			ticks, _ := strconv.Atoi(field)
			sum += time.Duration(ticks) * tick
		}
	}
	return sum
}
