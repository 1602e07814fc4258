package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/server/resp/script"
)

// TestSimScriptLoadsShareRoundTrips, and every node has the scripts when the replies arrive.
func TestSimScriptLoadsShareRoundTrips(t *testing.T) {
	t.Parallel()
	const scripts, most = 64, 2 // they fit into one read: a simulated socket cannot tell whether more has arrived
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 1)
		c.open()
		conn := c.fronts.dial(c.master)
		defer conn.Socket.Close()
		follower := c.fronts.dial(c.Without(c.master)[0])
		defer follower.Socket.Close()
		c.pipeline(conn, "SET a 1")
		for _, form := range []string{"alone", "with calls", "in MULTI"} {
			var commands, digests []string
			for i := range scripts {
				text := fmt.Sprintf("return redis.call('incrby', KEYS[1], %d) -- %s", i, form)
				digests = append(digests, script.SHA(text))
				commands = append(commands, fmt.Sprintf("SCRIPT LOAD %q", text))
				if form == "with calls" {
					commands = append(commands, "EVALSHA "+digests[i]+" 1 a")
				}
			}
			pipeline := strings.Join(commands, " ; ")
			if form == "in MULTI" {
				pipeline = "MULTI ; " + pipeline + " ; EXEC"
			}
			known := 0
			cost := c.measure(func() {
				c.pipeline(conn, pipeline)
				for _, flag := range c.pipeline(follower, "SCRIPT EXISTS "+strings.Join(digests, " "))[0].Items {
					known += strings.Count(flag.Text, ":1")
				}
			})
			t.Logf("%s: %v", form, cost)
			if cost.rounds > most+roundsSlack || known != scripts {
				t.Errorf("%s: %v, and a follower has %d scripts; want at most %d round trips, and %d scripts", form, cost, known, most, scripts)
			}
		}
	})
}
