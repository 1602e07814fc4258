package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
)

func TestSimCommandsOnAllKeysOmitNoGroup(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 2)
		client := c.connect(c.entry)
		client.want("2", "MSET {t}a 1 {t}b 1 ; DBSIZE")
		slot := client.run("CLUSTER KEYSLOT {t}")
		wantRefusals := func(commands ...string) {
			t.Helper()
			for _, command := range commands {
				reply := fmt.Sprint(c.exchange(c.fronts.dial(c.entry), command))
				if !strings.Contains(reply, "CLUSTERDOWN") {
					t.Errorf("%s: %s, want CLUSTERDOWN", command, reply)
				}
			}
		}

		time.Sleep(time.Second) // all replicas learn of the commit
		survivor := c.loseMajority(c.Fabric.Isolate)
		wantRefusals("DBSIZE", "READMODE linearizable ; DBSIZE")
		c.connect(c.entry).want("2", "READMODE local ; DBSIZE")
		c.connect(c.entry).want("2", "READMODE available ; DBSIZE")

		c.Fabric.Isolate(survivor)
		time.Sleep(4 * time.Second)
		wantRefusals("DBSIZE", "READMODE local ; DBSIZE", "MULTI ; DBSIZE ; EXEC", `EVAL "return redis.call('dbsize')" 0`,
			"KEYS *", "SCAN 0 COUNT 1000", "RANDOMKEY", "CLUSTER COUNTKEYSINSLOT "+slot, "CLUSTER GETKEYSINSLOT "+slot+" 9")
		for _, flush := range []string{"FLUSHDB", "FLUSHALL"} {
			if reply := fmt.Sprint(c.exchange(client.Conn, flush)); !strings.Contains(reply, "has no majority") {
				t.Errorf("%s: %q, want an error", flush, reply)
			}
		}

		const repeats, callStatus = 30, 5
		statusCalls := func(command string) int {
			c.takeCalls()
			for range repeats {
				c.send(client.Conn, command)
				time.Sleep(100 * time.Millisecond)
			}
			return len(slices.DeleteFunc(c.takeCalls(), func(kind int) bool { return kind != callStatus }))
		}
		periodic := statusCalls("PING")
		if calls := statusCalls("INFO"); calls >= periodic+repeats {
			t.Errorf("%d status calls beside INFO, and %d beside PING", calls, periodic)
		}
	})
}
