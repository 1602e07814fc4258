package redisload

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const (
	// journalAppend numbers an entry, and adds it to a list and a sorted set.
	journalAppend = `local n = redis.call('HINCRBY', KEYS[1], 'n', 1)
		redis.call('RPUSH', KEYS[2], ARGV[1])
		redis.call('ZADD', KEYS[3], n, ARGV[1])
		return n`
	// journalLength returns -1 if the keys disagree.
	journalLength = `local n = tonumber(redis.call('HGET', KEYS[1], 'n') or 0)
		return n == redis.call('LLEN', KEYS[2]) and n == redis.call('ZCARD', KEYS[3]) and n or -1`
	journalTicket = `local n = (redis.call('GET', KEYS[1]) or 0) + 1
		redis.call('SET', KEYS[1], n)
		return n`
)

// Asker is a connection of one caller, or a shared one.
type Asker interface {
	Do(args ...string) (answer string, err error)
}

// Journal is a checked workload of Redis clients: scripts take effect once and atomically, reads are fresh, and the writes of a
// pipeline become visible in their order.
type Journal struct {
	t      *testing.T
	prefix string // of its keys; with a hash tag, they are in one group

	mu      sync.Mutex
	places  map[string]int // by entry: its number, or 0 if it was refused. Entries of unknown outcome are missing
	length  int            // the highest that a client has heard of
	tickets map[int]bool
}

func NewJournal(t *testing.T, prefix string) *Journal {
	return &Journal{t: t, prefix: prefix, places: map[string]int{}, tickets: map[int]bool{}}
}

// Begin starts clients. dial connects to any node, or returns nil.
func (j *Journal) Begin(seed uint64, clients int, thinking time.Duration, dial func(*rand.Rand) *redisconn.Conn) (stop func()) {
	stopped := make(chan struct{})
	var wg sync.WaitGroup
	for who := range clients {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(who)))
			for turn := 1; ; turn++ {
				select {
				case <-stopped:
					return
				case <-time.After(time.Duration(random.Int64N(int64(thinking)))):
					j.Step(random, fmt.Sprint(who, "-", turn), dial)
				}
			}
		})
	}
	return sync.OnceFunc(func() { close(stopped); wg.Wait() })
}

func (j *Journal) Step(random *rand.Rand, id string, dial func(*rand.Rand) *redisconn.Conn) {
	conn := dial(random)
	if conn == nil {
		return
	}
	defer conn.Socket.Close()
	switch random.IntN(6) {
	case 0:
		j.measure(conn, []string{"EVAL", "EVAL_RO"}[random.IntN(2)])
	case 1:
		j.drawTicket(conn)
	case 2:
		if observer := dial(random); observer != nil {
			defer observer.Socket.Close()
			j.observePipeline(conn, observer, id, 2+random.IntN(7))
		}
	default:
		j.Add(conn, id)
	}
}

// eval runs a script on the keys of the journal. The answer is empty if the connection has ended.
func (j *Journal) eval(conn Asker, command, script string, args ...string) string {
	answer, _ := conn.Do(append([]string{command, script, "3", j.prefix + "count", j.prefix + "list", j.prefix + "zset"}, args...)...)
	if strings.HasPrefix(answer, "-ERR") {
		j.t.Errorf("%s: %q", j.prefix, answer)
	}
	return answer
}

// heard notes a length, and returns the highest one.
func (j *Journal) heard(length int) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.length = max(j.length, length)
	return j.length
}

// Add reports whether the entry was acknowledged.
func (j *Journal) Add(conn Asker, id string) bool {
	entry, before := id+strings.Repeat(".", 150), j.heard(0) // so a few entries fill a page
	answer := j.eval(conn, "EVAL", journalAppend, entry)
	n, done := redisconn.IntegerIn(answer)
	j.heard(n)
	if done && n <= before {
		j.t.Errorf("%s: %s got number %d after %d was given out", j.prefix, id, n, before)
	}
	if answer != "" && !strings.HasPrefix(answer, "-UNKNOWN") {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.places[entry] = n
	}
	return done
}

func (j *Journal) measure(conn Asker, command string) (n int, ok bool) {
	before := j.heard(0)
	n, ok = redisconn.IntegerIn(j.eval(conn, command, journalLength))
	if ok && n < before {
		j.t.Errorf("%s: %s finds length %d, want at least %d", j.prefix, command, n, before)
	}
	j.heard(n)
	return n, ok
}

func (j *Journal) drawTicket(conn Asker) {
	answer, _ := conn.Do("EVAL", journalTicket, "1", j.prefix+"ticket")
	if n, ok := redisconn.IntegerIn(answer); ok {
		j.mu.Lock()
		defer j.mu.Unlock()
		if j.tickets[n] {
			j.t.Errorf("%s: ticket %d was given out twice", j.prefix, n)
		}
		j.tickets[n] = true
	}
}

// observePipeline writes n new keys in a pipeline. Meanwhile the observer reads them from the last to the first.
func (j *Journal) observePipeline(writer, observer *redisconn.Conn, id string, n int) {
	key := func(i int) string { return fmt.Sprintf("%s%s:%d", j.prefix, id, i) }
	var pipeline strings.Builder
	for i := range n {
		fmt.Fprintf(&pipeline, "SADD %s m\r\n", key(i))
	}
	if _, err := io.WriteString(writer.Socket, pipeline.String()); err != nil {
		return
	}
	missing, seen := -1, false
	for try := 0; try < 8 && !seen; try++ {
		time.Sleep(time.Duration(try) * time.Millisecond)
		for i := n - 1; i >= 0; i-- {
			answer, _ := observer.Do("SCARD", key(i))
			members, ok := redisconn.IntegerIn(answer)
			if !ok {
				return
			}
			seen = seen || members == 1
			if seen && members == 0 {
				missing = i
			}
		}
	}
	for i := range n {
		if answer, _ := writer.Read(); answer == ":0\r\n" {
			j.t.Errorf("%s was written twice", key(i))
		} else if i == missing && answer == ":1\r\n" {
			j.t.Errorf("%s was missing after a later write of its pipeline was visible", key(i))
		}
	}
}

// Check compares the journal of a healthy cluster with what the clients were told.
func (j *Journal) Check(conn *redisconn.Conn) {
	if !suite.ComesTrue(suite.Timeout, func() bool { return j.Add(conn, fmt.Sprint("last-", time.Now().UnixNano())) }) {
		j.t.Fatalf("%s takes no more entries", j.prefix)
	}
	length := j.heard(0)
	last := strconv.Itoa(length - 1)
	list := conn.Must(j.t, "LRANGE", j.prefix+"list", "0", last)
	if sorted := conn.Must(j.t, "ZRANGE", j.prefix+"zset", "0", last); sorted != list { // also if an entry was added twice
		j.t.Errorf("%s: the list and the sorted set differ: %.60q, %.60q", j.prefix, list, sorted)
	}
	entries := slices.DeleteFunc(strings.Fields(list), func(line string) bool { return !strings.HasSuffix(line, ".") })
	for entry, want := range j.places {
		if got := slices.Index(entries, entry) + 1; got != want {
			j.t.Errorf("%s: %s is at %d, and its client was told %d (0: nowhere)", j.prefix, strings.TrimRight(entry, "."), got, want)
		}
	}
	j.t.Logf("%s: %d entries, %d tickets", j.prefix, length, len(j.tickets))
}
