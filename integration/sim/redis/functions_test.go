package redis

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"
)

// TestSimNoNodeCallsAReplacedFunction, once the change is acknowledged or any call has shown it. Calls without keys run at their own
// node, and two of the nodes lease the libraries.
func TestSimNoNodeCallsAReplacedFunction(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		const load = `FUNCTION LOAD REPLACE "#!lua name=lib\nredis.register_function('release', function() return %d end)"`
		var clients []taggedClient
		for _, m := range c.Init {
			clients = append(clients, c.connect(m.ID))
		}
		begun := time.Now()
		clients[0].want("lib", fmt.Sprintf(load, 0))
		if took := time.Since(begun); took >= time.Second {
			t.Errorf("a change without leases takes %v", took)
		}
		var acknowledged atomic.Int64
		var seen int64
		stop := repeatUntilStopped(func() {
			for _, client := range clients {
				for _, call := range []string{"FCALL release 0", "FCALL release 1 {t}a"} {
					least := max(seen, acknowledged.Load())
					reply := client.run(call)
					seen, _ = strconv.ParseInt(reply, 10, 64)
					if seen < least {
						t.Errorf("%s: %s, want at least %d", call, reply, least)
					}
				}
			}
			time.Sleep(50 * time.Millisecond)
		})
		defer stop()
		time.Sleep(time.Second)
		for i, commands := range []string{load, "MULTI ; " + load + " ; EXEC", load} {
			c.connect(c.Init[2*i].ID).want("lib", fmt.Sprintf(commands, i+1))
			acknowledged.Add(1)
			time.Sleep(1200 * time.Millisecond)
		}
	})
}
