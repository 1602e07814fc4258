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
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

var failovers = flag.Int("failovers", 1, "how often the tests of Sentinel kill the master, and how often they silence it")

// A writer knows only the Sentinels, and has the options of docs/clients.md. It adds 0, 1, 2… to the sets NAME:0 to NAME:7 in turn, which
// lie in several groups. It pauses between writes, and repeats one that fails.
const (
	writerSets  = 8
	writerPause = 20 * time.Millisecond
)

// currentWriters use the current versions of five clients.
func currentWriters(t *testing.T) []library {
	all := []library{{name: "go-redis", work: goRedisWriter}, {name: "rueidis", work: rueidisWriter()}}
	if installPython(t) {
		all = append(all, library{name: "redis-py", work: python("sentinel.py")})
	}
	if npmLibraries(t) != nil {
		all = append(all, library{name: "ioredis", work: nodeJS("sentinel.js", "ioredis")}, library{name: "node-redis", work: nodeJS("sentinel.js", "node-redis")})
	}
	return all
}

func sentinelWriters(t *testing.T) []library {
	all := append(currentWriters(t),
		library{name: "Sidekiq", needs: "ruby-sidekiq", work: script("ruby", "sentinel.rb")},
		library{name: "Predis", needs: "php-cli php-predis", work: script("php", "php/sentinel.php")},
	)
	return slices.DeleteFunc(all, func(l library) bool {
		missing := !installed(l.needs)
		if missing {
			t.Logf("%s is left out: it needs these packages of Debian: %s", l.name, l.needs)
		}
		return missing
	})
}

// TestSentinelClients lets the master go silent, and kills it, while seven libraries write. It logs how long each has paused.
func TestSentinelClients(t *testing.T) {
	t.Parallel()
	writers := sentinelWriters(t)
	d := startWithSentinels(t)
	system := replicatedSystem{
		sentinels: d.sentinels(),
		master:    func() int { return d.master(t) },
		pid:       func(node int) int { return d.pid(t, node) },
		kill:      func(node int) { d.kill(t, node) },
	}
	if lost := system.failMasters(t, writers); lost > 0 {
		t.Errorf("%d acknowledged writes are lost", lost)
	}
	readFromReplica(t, d.sentinels(), "rueidis:0")
}

// replicatedSystem is Ringraft or Redis.
type replicatedSystem struct {
	sentinels []string
	master    func() (node int) // waits until the system is whole
	pid       func(node int) int
	kill      func(node int)
}

// failMasters returns how many acknowledged writes are lost.
func (s replicatedSystem) failMasters(t *testing.T, writers []library) (lost int) {
	var jobs []*job
	for _, l := range writers {
		jobs = append(jobs, l.begin(t, strings.Join(s.sentinels, ",")))
	}
	allProceed(t, jobs)
	s.logPauses(t, jobs, "silent", func(node int) {
		whileSilent(t, s.pid(node), func() { allProceed(t, jobs) })
	})
	s.logPauses(t, jobs, "killed", func(node int) {
		s.kill(node)
		allProceed(t, jobs)
	})
	finishAll(t, jobs)
	c := open(t, redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: s.sentinels}))
	for _, j := range jobs {
		missing := missingWrites(t, c, j)
		t.Logf("%-10s %6d writes, %d lost", j.name, j.done.Load(), missing)
		lost += missing
	}
	return lost
}

// logPauses lets one master after the other fail, and logs the longest pauses of the jobs.
func (s replicatedSystem) logPauses(t *testing.T, jobs []*job, fault string, fail func(node int)) {
	gaps := map[*job][]time.Duration{}
	victim := s.master()
	for range *failovers {
		for _, j := range jobs {
			j.pauses.takeLongest()
		}
		fail(victim)
		victim = s.master()
		for _, j := range jobs {
			gaps[j] = append(gaps[j], j.pauses.takeLongest().Round(time.Millisecond))
		}
	}
	for _, j := range jobs {
		g := slices.Sorted(slices.Values(gaps[j]))
		t.Logf("%-10s pauses for %d %s masters: median %v, 90 %% %v, most %v", j.name, len(g), fault, g[len(g)/2], g[len(g)*9/10], g[len(g)-1])
	}
}

// whileSilent stops a process during a call. Its connections stay open, and get no replies.
func whileSilent(t *testing.T, pid int, call func()) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(pid, syscall.SIGCONT)
	call()
}

// allProceed waits until each job has done new work.
func allProceed(t *testing.T, jobs []*job) {
	t.Helper()
	var probes []func() error
	for _, j := range jobs {
		probes = append(probes, j.proceeds(t))
	}
	for i, j := range jobs {
		eventually(t, j.name+" works", probes[i])
	}
}

// finishAll ends the jobs, and reports those that fail their final check.
func finishAll(t *testing.T, jobs []*job) {
	t.Helper()
	for _, j := range jobs {
		j.end()
	}
	for _, j := range jobs {
		<-j.ended
		if j.err != nil {
			t.Errorf("%s: %v", j.name, j.err)
		}
	}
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
