package redisclients

import (
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

var failovers = flag.Int("failovers", 1, "how often the tests of Sentinel kill the master")

// A writer knows only the Sentinels, and has default options unless its name says otherwise. It adds 0, 1, 2… to the sets NAME:0 to NAME:7 in turn, which
// lie in several groups. It pauses between writes, and repeats one that fails.
const (
	writerSets  = 8
	writerPause = 20 * time.Millisecond
)

func sentinelWriters(t *testing.T) []library {
	all := []library{
		{name: "go-redis", work: goRedisWriter(0)},
		{name: "go-redis, DialerRetries 1", work: goRedisWriter(1)},
		{name: "redis-py", needs: "python3-redis", work: script("/usr/bin/python3", "sentinel.py")},
		{name: "Sidekiq", needs: "ruby-sidekiq", work: script("ruby", "sentinel.rb")},
		{name: "Predis", needs: "php-cli php-predis", work: script("php", "php/sentinel.php")},
	}
	if npmLibraries(t) != nil {
		all = append(all, library{name: "ioredis", work: nodeJS("sentinel.js", "ioredis")}, library{name: "node-redis", work: nodeJS("sentinel.js", "node-redis")})
	}
	return slices.DeleteFunc(all, func(l library) bool {
		missing := !installed(l.needs)
		if missing {
			t.Logf("%s is left out: it needs these packages of Debian: %s", l.name, l.needs)
		}
		return missing
	})
}

// TestSentinelClients kills the master while six libraries write. It logs how long each has paused.
func TestSentinelClients(t *testing.T) {
	t.Parallel()
	writers := sentinelWriters(t)
	d := startWithSentinels(t)
	if lost := killMasters(t, writers, d.sentinels(), func() int { return d.master(t) }, func(node int) { d.kill(t, node) }); lost > 0 {
		t.Errorf("%d acknowledged writes are lost", lost)
	}
}

// killMasters returns how many acknowledged writes are lost. master waits until the system is whole.
func killMasters(t *testing.T, writers []library, sentinels []string, master func() int, kill func(node int)) (lost int) {
	var jobs []*job
	for _, l := range writers {
		jobs = append(jobs, l.begin(t, strings.Join(sentinels, ",")))
	}
	allWrite := func() {
		for _, j := range jobs {
			eventually(t, j.name+" writes", j.proceeds(t))
		}
	}
	allWrite()
	gaps, victim := map[*job][]time.Duration{}, master()
	for range *failovers {
		for _, j := range jobs {
			j.pauses.takeLongest()
		}
		kill(victim)
		allWrite()
		victim = master()
		for _, j := range jobs {
			gaps[j] = append(gaps[j], j.pauses.takeLongest().Round(time.Millisecond))
		}
	}
	c := open(t, failoverClient(sentinels, 0))
	for _, j := range jobs {
		j.end()
		if <-j.ended; j.err != nil {
			t.Errorf("%s: %v", j.name, j.err)
		}
		missing, g := missingWrites(t, c, j), slices.Sorted(slices.Values(gaps[j]))
		t.Logf("%-25s %6d writes, %d lost; longest pause in each of %d failovers: median %v, 90 %% %v, most %v",
			j.name, j.done.Load(), missing, len(g), g[len(g)/2], g[len(g)*9/10], g[len(g)-1])
		lost += missing
	}
	return lost
}

func missingWrites(t *testing.T, c *redis.Client, j *job) (missing int) {
	for set := range writerSets {
		members, err := c.SMembersMap(t.Context(), fmt.Sprint(j.name, ":", set)).Result()
		if err != nil {
			t.Fatal(err)
		}
		for i := set; i < int(j.done.Load()); i += writerSets {
			if _, found := members[strconv.Itoa(i)]; !found {
				missing++
			}
		}
	}
	return missing
}

func failoverClient(sentinels []string, dials int) *redis.Client {
	return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: sentinels, DialerRetries: dials})
}

// goRedisWriter tries so many dials, or 5 for 0. It repeats them eight times at a dead Sentinel, before it asks another one.
func goRedisWriter(dials int) work {
	return func(until context.Context, sentinels string, j *job) error {
		c := failoverClient(strings.Split(sentinels, ","), dials)
		for i := 0; until.Err() == nil; <-time.After(writerPause) {
			if c.SAdd(until, fmt.Sprint(j.name, ":", i%writerSets), i).Err() == nil {
				j.report("done")
				i++
			}
		}
		return c.Close()
	}
}

// namedMaster returns the master's address, if all Sentinels name the same one and know each other.
func namedMaster(ctx context.Context, sentinels []string) (master string, err error) {
	for _, address := range sentinels {
		c := redis.NewSentinelClient(&redis.Options{Addr: address, MaxRetries: -1})
		defer c.Close()
		m, err := c.Master(ctx, "mymaster").Result()
		named := net.JoinHostPort(m["ip"], m["port"])
		if err != nil || m["flags"] != "master" || m["num-other-sentinels"] != strconv.Itoa(len(sentinels)-1) || master != "" && named != master {
			return "", fmt.Errorf("%s answers %v, %v; others name %q", address, m, err, master)
		}
		master = named
	}
	return master, nil
}

// master waits until the cluster is healthy, and the node that all Sentinels name leads all groups.
func (d *dev) master(t *testing.T) (node int) {
	t.Helper()
	eventually(t, "the master leads all groups", func() error {
		address, err := namedMaster(t.Context(), d.sentinels())
		if err != nil {
			return err
		}
		node = slices.Index(d.addresses(), address) + 1
		if leader, err := d.soleLeader(node); err != nil || leader != node {
			return fmt.Errorf("the master is n%d, and the leader n%d: %v", node, leader, err)
		}
		return nil
	})
	return node
}

// pauses measures the times between the parts of a job.
type pauses struct {
	mu      sync.Mutex
	began   time.Time
	longest time.Duration
}

// end ends a pause, and begins the next one.
func (p *pauses) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.began.IsZero() {
		p.longest = max(p.longest, time.Since(p.began))
	}
	p.began = time.Now()
}

// takeLongest returns the longest pause since the last call.
func (p *pauses) takeLongest() (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest, p.longest = p.longest, 0
	return longest
}
