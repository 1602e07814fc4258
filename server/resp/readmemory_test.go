package resp

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

func TestADirectReadBuildsNoAnswerWhileItWaitsForMemory(t *testing.T) {
	const limit, size, parts = 8 << 20, 1 << 20, 8
	memory := budget.New(limit)
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, address)
	part := strings.Repeat("v", size/parts)
	for range parts {
		c.do("APPEND paged " + part)
		c.do("RPUSH list " + part)
		c.do("XADD stream * f " + part)
	}
	for _, line := range []string{"GET paged", "LRANGE list 0 -1", "XRANGE stream - +"} {
		want := c.do(line)
		least := math.MaxInt
		for run := 0; run < 20 && least > size/4; run++ { // a snapshot may disturb the count
			holder := memory.Open(nil)
			if err := holder.Await(limit - size/2); err != nil {
				t.Fatal(err)
			}
			reply := make(chan string, 1)
			least = min(least, allocs.By(func() {
				go func() { reply <- c.do(line) }()
				for memory.Waiting() == 0 && len(reply) == 0 {
					time.Sleep(time.Millisecond)
				}
			}))
			holder.Close()
			if got := <-reply; got != want || len(got) < size {
				t.Fatalf("%s after the wait: %d bytes, want %d: %.100q", line, len(got), len(want), got)
			}
		}
		if least > size/4 && !reuse.Poisoning {
			t.Errorf("%s has allocated %d bytes before it waits, for an answer of %d", line, least, size)
		}
	}
}
