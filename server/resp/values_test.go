package resp

import (
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/internal/op"
)

const (
	pageLength = 12_000
	// mostPerPage is how many bytes a command may allocate that loads no page.
	mostPerPage = pageLength * 3 / 4
)

func pageOf(i int) string { return strings.Repeat(fmt.Sprintf("%05d.", i), pageLength/6) }

// withPages returns a node with the keys {p}0 and so on. If it is remote, its executor reads them by requests.
func withPages(t *testing.T, pages int, remote bool) *testNode {
	node := newTestNode(t)
	node.remote = remote
	for i := range pages {
		node.Do(op.Request{Op: op.Set{Key: fmt.Append(nil, "{p}", i), Value: []byte(pageOf(i))}})
	}
	return node
}

// TestAScriptLoadsOnlyTheValuesThatItReads counts the allocations of the process, so it is not parallel.
func TestAScriptLoadsOnlyTheValuesThatItReads(t *testing.T) {
	for _, remote := range []bool{false, true} {
		for _, command := range []string{
			`"expire", key, 100`, `"ttl", key`, `"persist", key`, `"type", key`, `"strlen", key`, `"exists", key`,
			`"set", key, "v", "nx"`, `"set", key, "v", "ifeq", "old"`, `"delifeq", key, "old"`, `"del", key`,
		} {
			if perKey := allocatedPerPage(t, command, remote); perKey > mostPerPage {
				t.Errorf("%s, remote %t: %d bytes are allocated for each value of %d", command, remote, perKey, pageLength)
			}
		}
	}
}

// allocatedPerPage repeats a run that exceeds mostPerPage, because a snapshot may have been written meanwhile. It returns the least.
func allocatedPerPage(t *testing.T, command string, remote bool) int {
	const pages, runs = 300, 40
	script := fmt.Sprintf(`for i = 0, %d do local key = "{p}" .. i; redis.call(%s) end return 1`, pages-1, command)
	least := math.MaxInt
	for run := 0; run < runs && least > mostPerPage; run++ {
		t.Run(command, func(t *testing.T) {
			c := connect(t, withPages(t, pages, remote))
			allocated := allocs.By(func() { c.wantEval(":1", script, "0") })
			least = min(least, allocated/pages)
		})
	}
	return least
}

func TestAValueThatChangesAfterItsHeadWasReadIsReadAgain(t *testing.T) {
	t.Parallel()
	for _, remote := range []bool{false, true} {
		node := withPages(t, 1, remote)
		var reads atomic.Int64
		interfere := func() {
			if reads.Add(1) == 2 {
				node.Do(op.Request{Op: op.Set{Key: []byte("{p}0"), Value: []byte(strings.Repeat("n", 5000))}})
			}
		}
		cfg := ServerConfig{Node: node}
		if remote {
			node.setHold(func(op.Request) bool { interfere(); return false })
		} else {
			cfg.Replicas = hookedReplicas{node.Shard.Replicas(), interfere}
		}
		_, addr := startServer(t, cfg)
		dial(t, addr).wantEval("[:5000 :5000]", `return {redis.call("strlen", "{p}0"), #redis.call("get", "{p}0")}`, "0")
	}
}

// TestAScriptReadsMoreThanItKeeps, and changes values before and after it has forgotten them.
func TestAScriptReadsMoreThanItKeeps(t *testing.T) {
	t.Parallel()
	const pages = 1500 // 18 MB
	for _, remote := range []bool{false, true} {
		c := connect(t, withPages(t, pages, remote))
		c.wantEval(fmt.Sprint(":", pages*pageLength+1), fmt.Sprintf(`
			redis.call("setrange", "{p}0", 0, "first")
			redis.call("append", "{p}1", "!")
			redis.call("get", "{p}2")
			redis.call("expire", "{p}2", 3600)
			local bytes = 0
			for i = 0, %d do bytes = bytes + #redis.call("get", "{p}" .. i) end
			redis.call("setrange", "{p}0", 6, "again")
			redis.call("append", "{p}3", "?")
			redis.call("rename", "{p}4", "{p}moved")
			redis.call("copy", "{p}2", "{p}copy")
			return bytes`, pages-1), "0")
		for key, want := range map[string]string{
			"{p}0": "first.again." + pageOf(0)[12:], "{p}1": pageOf(1) + "!", "{p}2": pageOf(2), "{p}3": pageOf(3) + "?", "{p}moved": pageOf(4), "{p}copy": pageOf(2),
		} {
			if got := c.do("GET " + key); got != want {
				t.Errorf("remote %t: %s has %d bytes, which begin with %.20q; want %d and %.20q", remote, key, len(got), got, len(want), want)
			}
		}
		c.wantHours("{p}copy", 1)
	}
}
