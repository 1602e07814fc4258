package redis

import (
	"testing"
	"time"
)

// TestSimWatchOrdersATransientKeyByItsReply. A transaction over several groups creates a key and deletes it again. Its client has the
// reply before the key's group has finished.
func TestSimWatchOrdersATransientKeyByItsReply(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		for _, node := range []string{"n1", "n2"} {
			client := c.connect(node)
			for i, watched := range c.keys { // one of them is in the group that finishes later
				other := c.keys[1-i]
				for _, create := range []string{"INCR " + watched, "SET " + watched + " 1"} {
					transient := inMulti("SET "+other+" 1", create, "DEL "+watched)
					for _, body := range []string{"ECHO OK", "SET unrelated 1"} {
						writer.run("DEL " + watched)
						client.repeat("MGET " + c.all())
						writer.run(transient...)
						client.want("OK", "WATCH "+watched)
						time.Sleep(5 * roundTime)
						client.want("OK", inMulti(body)...)

						client.repeat("MGET " + c.all())
						client.want("OK", "WATCH "+watched)
						writer.run(transient...)
						client.want("nil", inMulti(body)...)
					}
				}
			}
		}
	})
}
