package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// connectWithLongValues returns a client of a node whose max-value-bytes is that of a new cluster.
func connectWithLongValues(t *testing.T, node *testNode) *testClient {
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-value-bytes", Value: fmt.Sprint(op.MaxValueLimit)})
	_, addr := startServer(t, ServerConfig{Node: node, CommandTimeout: time.Minute})
	return dial(t, addr)
}

func TestABitmapReaches512MiB(t *testing.T) {
	t.Parallel()
	const size, last = 512 << 20, 1<<32 - 1
	c := connectWithLongValues(t, newTestNode(t))
	c.want(fmt.Sprint("SETBIT k ", last, " 1"), ":0")
	c.wantExec(fmt.Sprint("BITFIELD k SET u4 ", last-3, " 3"), "[[:1]]")
	c.wantEval(":1", fmt.Sprintf(`return redis.call("setbit", "k", %d, 0)`, last), "0")
	c.want("STRLEN k", fmt.Sprint(":", size))
	c.want("BITPOS k 1 -9", fmt.Sprint(":", last-1))
	c.want("TYPE k", "+string")
	c.want("OBJECT ENCODING k", "raw")
	for _, line := range []string{"APPEND k x", fmt.Sprint("BITFIELD k SET u2 ", last, " 1")} {
		if got := c.do(line); !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, fmt.Sprint(size)) {
			t.Errorf("%s: %q, want an error with the limit", line, got)
		}
	}
	c.want("SETRANGE k 536870912 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	c.want(fmt.Sprint("SETBIT k ", last+1, " 1"), "-ERR bit offset is not an integer or out of range")
	c.want("GETRANGE k -1 -1", "\x02")
	c.wantEval(":2", fmt.Sprintf(`redis.call("del", "k") redis.call("setbit", "k", 7, 1) redis.call("setbit", "k", %d, 1) return redis.call("bitcount", "k")`, last), "0")
	c.want("BITPOS k 1", ":7")
	c.want("BITPOS k 1 -1", fmt.Sprint(":", last))
}

func TestAStringBeyondAMessageIsReadAndCopied(t *testing.T) {
	t.Parallel()
	const size = op.MaxValueLimit + 5
	want := "head" + strings.Repeat("\x00", size-8) + "tail"
	for _, remote := range []bool{false, true} {
		node := newTestNode(t)
		node.remote = remote
		c := connectWithLongValues(t, node)
		a, b := keysApart(node)
		c.want(fmt.Sprint("SETRANGE ", a, " ", size-4, " tail"), fmt.Sprint(":", size))
		c.want("SET "+b+" head", "+OK")
		c.want(fmt.Sprint("BITOP OR ", a, " ", a, " ", b), fmt.Sprint(":", size))
		c.want("RENAME "+a+" "+b, "+OK")
		if got := c.do("GET " + b); got != want {
			t.Errorf("remote %v: GET has %d bytes, %.60q", remote, len(got), got)
		}
		if got := c.do("MGET " + a + " " + b); got != "[nil "+want+"]" {
			t.Errorf("remote %v: MGET has %d bytes, %.60q", remote, len(got), got)
		}
	}
}

func TestALongValueWithoutMemoryIsRefused(t *testing.T) {
	t.Parallel()
	const size = op.MaxValueLimit + 1<<20
	node := newTestNode(t)
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-value-bytes", Value: fmt.Sprint(op.MaxValueLimit)})
	spare := new(spareMemory)
	memory := budget.New(4 << 20)
	memory.Node = spare
	_, addr := startServer(t, ServerConfig{Node: node, Memory: memory, CommandTimeout: time.Minute})
	c := dial(t, addr)
	value := strings.Repeat("v", size)
	c.want(fmt.Sprint("SETRANGE k ", size-1, " x"), fmt.Sprint(":", size))
	for _, line := range []string{"SET k " + value, "GET k", "COPY k other", "BITOP NOT k k", "GETRANGE k 0 -1", "DUMP k"} {
		if got := c.do(line); !strings.HasPrefix(got, "-OOM") || !strings.Contains(got, "--memory") {
			t.Errorf("%.20s: %.200q, want a refusal that names the memory", line, got)
		}
	}
	spare.Store(2 * size)
	c.want("SET k "+value, "+OK")
	if got := c.do("GET k"); got != value {
		t.Errorf("GET with spare memory: %.200q", got)
	}
}
