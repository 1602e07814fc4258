package resp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// spareMemory is a budget.Node with so many spare bytes. It has a disk if dir is set.
type spareMemory struct {
	atomic.Int64
	dir   string
	files chan *os.File
}

func (*spareMemory) CheckQuotas(claim.Claim) error { return nil }
func (*spareMemory) EvictOwn([]byte, int64)        {}

func (s *spareMemory) Room() budget.Room { return budget.Room{Spare: s.Load()} }
func (s *spareMemory) Evict()            {}

func (s *spareMemory) TempFile(int64) (*os.File, error) {
	if s.dir == "" {
		return nil, errors.ErrUnsupported
	}
	file, err := os.CreateTemp(s.dir, "")
	s.files <- file
	return file, err
}

// Each command waits while another request has all memory. A small write of the same key passes meanwhile.
func TestEachKindOfCommandWaitsForMemory(t *testing.T) {
	t.Parallel()
	memory := budget.New(2 << 20)
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, address)
	other := dial(t, address)
	value := strings.Repeat("v", 300<<10)
	c.want("SET k "+value, "+OK")
	c.want("HSET h f "+value, ":1")
	for _, test := range []struct{ lines, want string }{
		{"GET k", value},
		{"HGET h f", value},
		{"HVALS h", "[" + value + "]"},
		{"MGET k absent k", "[" + value + " nil " + value + "]"},
		{"EVAL return(redis.call('get','k')) 0", value},
		{"MULTI\nINCR once\nGET k\nEXEC", "[:1 " + value + "]"},
		{"SET k " + value, "+OK"},
		{"EXISTS" + strings.Repeat(" "+value[:1000], 300), ":0"},
	} {
		holder := memory.Open(nil)
		if err := holder.Await(1850 << 10); err != nil {
			t.Fatal(err)
		}
		reply := make(chan string)
		go func() {
			var last string
			for line := range strings.SplitSeq(test.lines, "\n") {
				last = c.do(line)
			}
			reply <- last
		}()
		for memory.Waiting() == 0 {
			select {
			case got := <-reply:
				t.Fatalf("%.30q has not waited: %.100q", test.lines, got)
			case <-time.After(time.Millisecond):
			}
		}
		other.want("EXPIRE k 1000", ":1")
		holder.Close()
		if got := <-reply; got != test.want {
			t.Errorf("%.30q: %.200q", test.lines, got)
		}
	}
}

func TestAWaitForMemoryEndsAndKeepsTheConnection(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		memory := budget.New(1 << 20)
		startServer(t, ServerConfig{Node: &standIn{value: make([]byte, 300<<10)}, Listener: l, Memory: memory})
		memory.Open(nil).Add(900 << 10)
		conn := l.dial()
		defer conn.Close()
		large := bulks("SET", "k", strings.Repeat("v", 300<<10))
		queued := strings.Repeat(bulks("SET", "k", strings.Repeat("v", 10<<10)), 50)
		in := bufio.NewReader(conn)
		for _, sent := range []string{bulks("GET", "k"), large, bulks("MULTI") + queued + bulks("EXEC")} {
			begun := time.Now()
			go io.WriteString(conn, sent+bulks("ECHO", "|"))
			got, err := in.ReadString('|')
			if err != nil || strings.Count(got, "-TRYAGAIN the request needs") != 1 || time.Since(begun).Round(time.Second) != budget.MaxWait {
				t.Errorf("%.20q after %v: %.300q, %v", sent, time.Since(begun), got, err)
			}
			if strings.Contains(sent, "EXEC") && !strings.Contains(got, "-EXECABORT") {
				t.Errorf("the transaction has lost a command, and ends with %q", got)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestABroadcastCountsOnce(t *testing.T) {
	t.Parallel()
	for size, count := range map[int]int{400_000: 2, 4000: 200} {
		bubble.Test(t, func(t *testing.T) {
			memory := budget.New(8 << 20)
			_, dials := startParty(t, 3, ServerConfig{Memory: memory})
			var reads []func() string
			for i := range 21 {
				subscriber := dials[i%3]()
				subscriber.want("SUBSCRIBE news", "[subscribe news :1]")
				reads = append(reads, subscriber.read)
			}
			publisher := dials[0]()
			message := strings.Repeat("x", size)
			for i := range count {
				publisher.want(fmt.Sprint("PUBLISH news ", i, message), ":21")
			}
			for _, read := range reads {
				for i := range count {
					if got := read(); got != fmt.Sprint("[message news ", i, message, "]") {
						t.Fatalf("message %d: %.100q", i, got)
					}
				}
			}
			synctest.Wait()
			if used := memory.Used(); used > 22*(connCost+budget.Step) {
				t.Errorf("%d bytes are still used", used)
			}
		})
	}
}

func TestTheInputOfACommandIsChargedWhileItRuns(t *testing.T) {
	t.Parallel()
	memory := budget.New(8 << 20)
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, address)
	element := strings.Repeat("e", 10_000)
	push := func(from, to int) {
		for i := from; i < to; i++ {
			c.want(fmt.Sprint("RPUSH k ", i, element), fmt.Sprint(":", i+1))
		}
	}
	push(0, 100)
	c.want("MULTI", "+OK")
	for range 20 {
		c.want("SORT_RO k ALPHA LIMIT 0 0", "+QUEUED")
	}
	if got, want := c.do("EXEC"), fmt.Sprint(make([][]string, 20)); got != want {
		t.Errorf("20 sorts of 1 MB: %.200s, want %s", got, want)
	}
	c.want("SORT_RO k ALPHA DESC LIMIT 0 1", "[9"+element+"]")
	push(100, 1000)
	c.wantPrefix("SORT_RO k ALPHA LIMIT 0 0", "-OOM")
}

func TestFewElementsBeyondTheLimitOfRepliesAreRead(t *testing.T) {
	t.Parallel()
	const count = 80
	node := newTestNode(t)
	memory := budget.New(64 << 20)
	memory.Node = &spareMemory{dir: t.TempDir(), files: make(chan *os.File, 100)}
	_, address := startServer(t, ServerConfig{Node: node, Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, address)
	var elements []string
	for i := range count {
		elements = append(elements, fmt.Sprintf("%02d%s", i, strings.Repeat("e", 900_000)))
		c.want("RPUSH list "+elements[i], fmt.Sprint(":", i+1))
		c.want(fmt.Sprint("HSET hash ", i, " ", elements[i]), ":1")
	}
	list := fmt.Sprint(elements)
	if got := c.do("LRANGE list 0 -1"); got != list {
		t.Errorf("LRANGE: %d bytes: %.200q", len(got), got)
	}
	for _, line := range []string{"LRANGE list 0 -1", "HVALS hash"} {
		c.want("MULTI", "+OK")
		c.want(line, "+QUEUED")
		got := c.do("EXEC")
		if !slices.Equal(slices.Sorted(strings.FieldsSeq(strings.Trim(got, "[]"))), elements) {
			t.Errorf("%s in MULTI: %d bytes: %.200q", line, len(got), got)
		}
	}
}

func TestAStringBeyondTheMemoryIsReadThroughAFile(t *testing.T) {
	t.Parallel()
	const size = op.MaxValueLimit + 100
	node := newTestNode(t)
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-value-bytes", Value: fmt.Sprint(op.MaxValueLimit)})
	disk := &spareMemory{dir: t.TempDir(), files: make(chan *os.File, 100)}
	memory := budget.New(12 << 20)
	memory.Node = disk
	s, address := startServer(t, ServerConfig{Node: node, Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, address)
	c.want("SET k ab", "+OK")
	c.want(fmt.Sprint("SETRANGE k ", size-1, " z"), fmt.Sprint(":", size))
	value := "ab" + string(make([]byte, size-3)) + "z"
	dump := string(rdb.Redis.Payload(&rdb.Part{Type: rdb.String, Value: []byte(value)}))
	for line, want := range map[string]string{"GET k": value, "GETRANGE k 1 -1": value[1:], "MGET x k x": "[nil " + value + " nil]", "DUMP k": dump} {
		if got := c.do(line); got != want {
			t.Errorf("%s: %d bytes: %.200q", line, len(got), got)
		}
	}
	deaf := dial(t, address)
	deaf.send("GET k")
	if _, err := deaf.in.Peek(1); err != nil {
		t.Fatal(err)
	}
	c.want("MULTI", "+OK")
	c.want("GET k", "+QUEUED")
	c.want("DEL k", "+QUEUED")
	if got := c.do("EXEC"); got != "["+value+" :1]" {
		t.Errorf("EXEC: %d bytes: %.200q", len(got), got)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	close(disk.files)
	for file := range disk.files {
		if err := file.Close(); !errors.Is(err, os.ErrClosed) {
			t.Error("a file was left open")
		}
	}
}
