package redisclients

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// A writer knows only the Sentinels, and has the options of docs/clients.md. It pushes 0, 1, 2… to the lists NAME:0 to NAME:7 in turn, which
// lie in several groups. It pauses between writes, and repeats one that fails. So a number may stand twice, but never behind a greater one.
const (
	writerLists = 8
	writerPause = 20 * time.Millisecond
)

func writerProgram(name string, install func() error, w work) program {
	modes := []mode{sentinelMode}
	return program{name: name, install: install, work: w, clients: []client{{name: name, modes: modes, short: modes, activities: []string{"writes"}}}}
}

// currentWriters use the current versions of five clients.
func currentWriters() []program {
	return []program{
		writerProgram("go-redis", nil, goRedisWriter),
		writerProgram("rueidis", nil, rueidisWriter()),
		writerProgram("redis-py", installPython, python("sentinel.py")),
		writerProgram("ioredis", installNodeJS, nodeJS("sentinel.js", "ioredis")),
		writerProgram("node-redis", installNodeJS, nodeJS("sentinel.js", "node-redis")),
	}
}

func writerPrograms() []program {
	return append(currentWriters(),
		writerProgram("Sidekiq", debian("ruby-sidekiq"), script("ruby", "sentinel.rb")),
		writerProgram("Predis", debian("php-cli php-predis"), script("php", "php/sentinel.php")),
	)
}

// whileSilent stops a process during a call. Its connections stay open, and get no replies.
func whileSilent(t *testing.T, pid int, call func()) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(pid, syscall.SIGCONT)
	eventually(t, "the process stands still", func() error { return cluster.CheckStopped(pid) })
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

// auditWrites reads the lists of a writer that has had so many writes acknowledged.
func auditWrites(t *testing.T, c redis.Cmdable, writer string, writes int) (lost, late error) {
	for list := range writerLists {
		var numbers []int
		eventually(t, "a list is read", func() error { return c.LRange(t.Context(), fmt.Sprint(writer, ":", list), 0, -1).ScanSlice(&numbers) })
		for i := 1; i < len(numbers); i++ {
			if numbers[i] < numbers[i-1] {
				late = fmt.Errorf("write %d of %s has run after write %d", numbers[i], writer, numbers[i-1])
			}
		}
		slices.Sort(numbers)
		for n := list; n < writes; n += writerLists {
			if _, found := slices.BinarySearch(numbers, n); !found {
				lost = fmt.Errorf("%s has lost write %d of %d acknowledged ones", writer, n, writes)
			}
		}
	}
	return lost, late
}

// namedMaster returns the master's address, if all Sentinels name the same one and know two others.
func namedMaster(ctx context.Context, sentinels []string, secure *tls.Config) (master string, err error) {
	for _, address := range sentinels {
		c := redis.NewSentinelClient(&redis.Options{Addr: address, MaxRetries: -1, TLSConfig: secure})
		defer c.Close()
		m, err := c.Master(ctx, "mymaster").Result()
		named := net.JoinHostPort(m["ip"], m["port"])
		others, _ := strconv.Atoi(m["num-other-sentinels"]) // 0 after an error
		if err != nil || m["flags"] != "master" || others < nodes-1 || master != "" && named != master {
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
		address, err := namedMaster(t.Context(), d.sentinels(), nil)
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
