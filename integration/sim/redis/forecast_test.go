package redis

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/rule"
)

const (
	readsPerRound = 250
	roundPeriod   = 20 * time.Millisecond
	hashPrefix    = "hash:"
)

// cacheAside is an application that refills the keys that it misses. It uses all nodes in turn.
type cacheAside struct {
	t       *testing.T
	cluster *simcluster.Cluster
	conns   []*redisconn.Conn
	random  *rand.Rand
	cacheTrace
	readCounts
}

// readCounts are by whether the key is a hash.
type readCounts struct{ reads, hits map[bool]float64 }

type cacheTrace struct {
	groups     int
	limit      int64 // of each group
	quota      int64 // of the hashes
	rounds     int
	ttl        time.Duration
	fields     int // of a hash
	deletes    int // per round
	flushRound int
	key        func(*rand.Rand) string
}

func startCacheAside(t *testing.T, trace cacheTrace, memory float64) *cacheAside {
	c := simcluster.New(t, 3, trace.groups)
	a := &cacheAside{t: t, cluster: c, cacheTrace: trace, random: rand.New(rand.NewPCG(1, 2))}
	a.readCounts = readCounts{map[bool]float64{}, map[bool]float64{}}
	c.Do(clusterop.SetConfig{Name: "max-bytes", Value: strconv.Itoa(int(memory * float64(trace.limit)))}, op.Local)
	c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: hashPrefix, Evict: "allkeys-lru", MaxBytes: int64(memory * float64(trace.quota))}}, op.Local)
	for _, m := range c.Init {
		conn := c.ServeRedis(m.ID).Dial()
		t.Cleanup(func() { conn.Socket.Close() })
		a.conns = append(a.conns, conn)
	}
	time.Sleep(8 * time.Second) // the preferred replicas take the lead
	return a
}

// send returns which replies of a pipeline were null.
func (a *cacheAside) send(round int, commands [][]string) (null []bool) {
	var steps []redisconn.Step
	for _, command := range commands {
		steps = append(steps, redisconn.CommandStep(0, command...))
	}
	replies, err := a.conns[round%len(a.conns)].Exchange(steps)
	if err != nil {
		a.t.Fatal(err)
	}
	for i, reply := range replies {
		if strings.HasPrefix(reply.Raw(), "-") {
			a.t.Fatalf("%s: %s", commands[i][0], reply.Raw())
		}
		null = append(null, strings.HasPrefix(reply.Raw(), "$-1"))
	}
	return null
}

func (a *cacheAside) refill(key string) [][]string {
	value := strings.Repeat("v", 500)
	ttl := strconv.FormatInt(a.ttl.Milliseconds(), 10)
	if !strings.HasPrefix(key, hashPrefix) {
		return [][]string{{"SET", key, value, "PX", ttl}}
	}
	set := []string{"HSET", key}
	for i := range a.fields {
		set = append(set, strconv.Itoa(i), value)
	}
	return [][]string{set, {"PEXPIRE", key, ttl}}
}

func (a *cacheAside) run() {
	for round := 1; round <= a.rounds; round++ {
		end := time.Now().Add(roundPeriod)
		var reads, writes [][]string
		for range readsPerRound {
			if key := a.key(a.random); strings.HasPrefix(key, hashPrefix) {
				reads = append(reads, []string{"HGET", key, "0"})
			} else {
				reads = append(reads, []string{"GET", key})
			}
		}
		for i, missed := range a.send(round, reads) {
			isHash := reads[i][0] == "HGET"
			a.reads[isHash]++
			if missed {
				writes = append(writes, a.refill(reads[i][1])...)
			} else {
				a.hits[isHash]++
			}
		}
		for range a.deletes {
			writes = append(writes, []string{"DEL", a.key(a.random)})
		}
		if round == a.flushRound {
			writes = append(writes, []string{"FLUSHALL"})
		}
		a.send(round, append(writes, []string{"PING"}))
		time.Sleep(time.Until(end))
	}
	time.Sleep(3 * time.Second) // the last samples are replayed
}

func (a *cacheAside) forecast() census.Forecast {
	return census.NewForecast(a.cluster.Nodes[a.cluster.Leader(1)].Node.Map(), a.cluster.Statuses())
}

// mixedKeys draws one hash for so many strings. The strings follow Zipf's law with an exponent below 1, and the hashes are uniform.
func mixedKeys(stringKeys, exponent float64, hashKeys, stringsPerHash int) func(*rand.Rand) string {
	return func(random *rand.Rand) string {
		if random.IntN(stringsPerHash+1) == 0 {
			return fmt.Sprint(hashPrefix, random.IntN(hashKeys))
		}
		return strconv.Itoa(int(stringKeys * math.Pow(random.Float64(), 1/(1-exponent))))
	}
}

func TestSimForecastMatchesClustersOfThoseSizes(t *testing.T) {
	t.Parallel()
	traces := map[string]cacheTrace{
		"short": {groups: 1, limit: 2 << 20, rounds: 70, ttl: 900 * time.Millisecond, fields: 12, deletes: 40, flushRound: 60, key: mixedKeys(8000, 0.6, 500, 15)},
	}
	if *suite.LongFlag {
		traces["Zipf in four groups"] = cacheTrace{groups: 4, limit: 2 << 20, rounds: 600, ttl: time.Hour, fields: 2, key: mixedKeys(150_000, 0.9, 8000, 9)}
		traces["short TTLs"] = cacheTrace{groups: 2, limit: 4 << 20, rounds: 500, ttl: 5 * time.Second, fields: 2, key: mixedKeys(40_000, 0, 2000, 9)}
		traces["a quota for large hashes"] = cacheTrace{
			groups: 1, limit: 12 << 20, quota: 4 << 20, rounds: 400, ttl: 4 * time.Second, fields: 40, deletes: 50, flushRound: 300, key: mixedKeys(60_000, 0.5, 600, 30),
		}
	}
	for name, trace := range traces {
		t.Run(name, func(t *testing.T) {
			var runs [forecast.Sizes]readCounts
			var f census.Forecast
			for size := range runs {
				simcluster.InFakeTime(t, func(t *testing.T) {
					a := startCacheAside(t, trace, forecast.Factor(size))
					a.run()
					runs[size] = a.readCounts
					if size == forecast.Current {
						f = a.forecast()
					}
				})
			}
			for size, a := range runs {
				wantHitRate(t, "all keys", f.Curve, size, (a.hits[true]+a.hits[false])/(a.reads[true]+a.reads[false]))
				wantHitRate(t, "hashes", f.Rules[0].Curve, size, a.hits[true]/a.reads[true])
				wantHitRate(t, "strings", f.Rules[1].Curve, size, a.hits[false]/a.reads[false])
			}
			if int(f.Samples) > trace.rounds*readsPerRound*2/3 {
				t.Errorf("%d reads were sampled, want a smaller share", f.Samples)
			}
			if age := f.EvictedAge; age == nil || age.Bound != "" || age.Millis <= 0 || age.Millis >= trace.ttl.Milliseconds() {
				t.Errorf("age of evicted keys: %+v, want one below the TTL", age)
			}
		})
	}
}

func wantHitRate(t *testing.T, keys string, curve forecast.Curve, size int, want float64) {
	t.Helper()
	got, known := curve.At(size)
	t.Logf("%s, %v times the memory: forecast %.1f%%, real %.1f%%", keys, forecast.Factor(size), 100*got.HitRate, 100*want)
	if !known || got.Bound != "" || math.Abs(got.HitRate-want) > 0.03 {
		t.Errorf("%s: %+v, want a figure within three points", keys, curve)
	}
}

func TestSimForecastStartsAgainForAnotherLeaderOrLimit(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		a := startCacheAside(t, cacheTrace{groups: 1, limit: 1 << 20, rounds: 16, ttl: time.Hour, fields: 1, key: mixedKeys(5000, 0, 100, 50)}, 1)
		want := func(when, reason, bound string) {
			t.Helper()
			f := a.forecast()
			if p, _ := f.At(forecast.Sizes - 1); f.Reason != reason || p.Bound != bound {
				t.Errorf("%s: %+v, want the reason %q and the bound %q", when, f.Curve, reason, bound)
			}
		}
		want("without reads", forecast.TooFewSamples, "")
		a.run()
		want("with reads", "", "")

		old := a.cluster.Leader(1)
		a.cluster.Fabric.Isolate(old)
		time.Sleep(3 * time.Second)
		a.cluster.Fabric.HealAll()
		time.Sleep(15 * time.Second)
		want("after a failover", forecast.TooFewSamples, "")
		a.run()
		want("with reads after a failover", "", forecast.AtLeast)

		a.cluster.Do(clusterop.SetConfig{Name: "max-bytes", Value: "2MiB"}, op.Local)
		time.Sleep(2 * time.Second)
		want("with another limit", forecast.TooFewSamples, "")

		a.cluster.Do(clusterop.SetConfig{Name: "maxmemory-policy", Value: "allkeys-lfu"}, op.Local)
		time.Sleep(2 * time.Second)
		a.run()
		want("under LFU", forecast.NotLRU, "")
	})
}
