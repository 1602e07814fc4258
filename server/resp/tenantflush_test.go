package resp

import (
	"fmt"
	"strings"
	"testing"
)

// A small flush deletes its keys at once, and a large one leaves a mark.
func TestATenantNoticesNoFlushOfAnotherDatabase(t *testing.T) {
	forEachTenancy(t, func(x tenancy) {
		x.admin.want("SELECT 3", "+OK")
		for _, keys := range []int{10, 3000} {
			var fill strings.Builder
			for i := range keys {
				fmt.Fprint(&fill, " {k}", i, " 1")
			}
			x.admin.want("MSET"+fill.String(), "+OK")
			writer := x.connect()
			writer.want("MSET {k}cached 1 {k}watched 1", "+OK")
			tracker := x.connect()
			tracker.do("HELLO 3")
			tracker.want("CLIENT TRACKING ON", "+OK")
			tracker.want("GET {k}cached", "1")
			listener := x.connect()
			listener.do("HELLO 3")
			listener.want("CLIENT TRACKING ON BCAST PREFIX {k}new", "+OK")
			watcher := x.connect()
			watcher.want("WATCH {k}watched {k}absent", "+OK")
			worker := x.connect().block("BLPOP {k}jobs 0")

			flusher := dial(x.T, x.addr)
			flusher.pipeline("HELLO 3 AUTH ops x", "SELECT 3", "CLIENT TRACKING ON")
			flusher.want("FLUSHDB", "+OK")

			writer.want("MSET {k}cached 2 {k}new 1", "+OK")
			if got := tracker.read(); !strings.HasPrefix(got, "[invalidate [{k}cached") {
				x.Errorf("after a flush of %d keys, the cache gets %s, want only its changed key", keys, got)
			}
			listener.gets("[invalidate [{k}new]]")
			if got := watcher.transaction("SET {k}watched 2"); got != "[+OK]" {
				x.Errorf("after a flush of %d keys, EXEC gives %s", keys, got)
			}
			writer.want("RPUSH {k}jobs j", ":1")
			worker.gets("[{k}jobs j]")
		}
	})
}
