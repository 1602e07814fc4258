package fronts

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestLargestCommitsSucceedWhileTheirKeysExpire runs a script and a transaction over 100,000 keys, of which one expires in each
// millisecond. It needs real time: in a simulation, a run takes no time, however many keys it has.
func TestLargestCommitsSucceedWhileTheirKeysExpire(t *testing.T) {
	suite.OnlyLong(t, "TestSimAStagedCommitSucceedsWhileItsKeysExpire has fewer keys")
	t.Parallel()
	const keys = 100_000
	var persists [][]string
	for i := range keys {
		persists = append(persists, []string{"PERSIST", fmt.Sprint("k", i+1)})
	}
	for name, test := range map[string]struct {
		groups  string
		persist redisconn.Step
	}{
		"a script over several groups": {"3", stepOverKeys(t, keys, "redis.call('persist', k)")},
		"a transaction in one group":   {"1", redisconn.Step{Form: redisconn.SentInMulti, Commands: persists}},
	} {
		t.Run(name, func(t *testing.T) {
			c := livecluster.Start(t, 3, "--resp-mode", "standalone", "--groups", test.groups)
			c.WaitCaughtUp()
			conn := redisconn.Dial(t, c.Nodes[0].RESP)
			mustSum(conn, t, stepOverKeys(t, keys, redisload.FillStrings))
			persisted := mustSum(conn, t, test.persist)
			if persisted == 0 || persisted == keys {
				t.Errorf("PERSIST found %d of %d keys, want some of them expired", persisted, keys)
			}
			lasting := mustSum(conn, t, stepOverKeys(t, keys, "redis.call('pttl', k) == -1 and 1 or 0"))
			if lasting != persisted {
				t.Errorf("%d keys have no deadline, want %d", lasting, persisted)
			}
		})
	}
}

func stepOverKeys(t *testing.T, keys int, expression string) redisconn.Step {
	return redisconn.CommandStep(0, redisconn.SplitLine(t, redisload.OverKeys(keys, expression))...)
}

// mustSum returns the integer that a script replies, or the sum of those of a transaction.
func mustSum(c *redisconn.Conn, t *testing.T, step redisconn.Step) (sum int) {
	t.Helper()
	results, err := c.Exchange([]redisconn.Step{step})
	if err != nil {
		t.Fatalf("%.300v", err)
	}
	replies := results[0].Items
	for _, text := range redisconn.LeavesOf(replies[len(replies)-1:]) {
		n, ok := redisconn.IntegerIn(text)
		if !ok {
			t.Fatalf("%.200v: got %q, want an integer", step, text)
		}
		sum += n
	}
	return sum
}
