package fronts

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

func TestAFullNodeTakesAndSendsLongValuesWithinItsMemory(t *testing.T) {
	t.Parallel()
	const memory, size = 384 * mib, 78 * mib
	n := livecluster.Start(t, 1, "--memory", fmt.Sprint(memory), "--groups", "1", "--maxmemory-policy", "allkeys-lru").Nodes[0]
	c := redisconn.Dial(t, n.RESP)
	page := strings.Repeat("p", mib)
	fill := func(prefix string) (last string) {
		for _, key := range names(prefix, 205) {
			last = c.Must(t, "SET", key, page)
			if last != "+OK\r\n" {
				break
			}
		}
		return last
	}
	want := func(reply string, command ...string) {
		t.Helper()
		if err := expect(c, reply, command...); err != nil {
			t.Fatal(err)
		}
	}
	fill("old:")
	want(":0", "EXISTS", "old:0")
	want(":1", "RPUSH", "list", strings.Repeat(page, 17))
	want(":2", "EXISTS", "list", "old:204")
	want("+OK", "SET", "draft", strings.Repeat(page, size/mib))
	want("+OK", "RENAME", "draft", "model") // the copy must not evict its source

	want("+OK", "CONFIG", "SET", "maxmemory-policy", "noeviction")
	const bitmapSize = 200 * mib // sparse, so it can be longer than all memory for requests
	want(":0", "SETBIT", "bitmap", fmt.Sprint(8*bitmapSize-1), "1")
	if last := fill("new:"); !strings.HasPrefix(last, "-OOM") {
		t.Fatalf("the node is not full: %q", last)
	}
	keys := c.Must(t, "DBSIZE")
	want("-OOM", "SET", "other", strings.Repeat(page, 60))
	var readers sync.WaitGroup
	sizes := map[string]int{"model": size, "bitmap": bitmapSize}
	for _, key := range []string{"model", "model", "bitmap"} {
		reader := redisconn.Dial(t, n.RESP)
		if err := reader.Send("GET", key); err != nil {
			t.Fatal(err)
		}
		readers.Go(func() {
			if err := skipValue(reader, "", sizes[key]); err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	want(keys, "DBSIZE")
	peak := livecluster.PeakMemory(t, n)
	t.Logf("the node took up to %d of %d MiB", peak/mib, memory/mib)
	covered := !suite.Race && *suite.LogFlag != "bolt" // the mapped file of that log counts as RSS
	if covered && peak > memory {
		t.Error("that is too much")
	}
}
