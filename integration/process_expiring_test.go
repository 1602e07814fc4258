package integration

import (
	"fmt"
	"testing"
)

// TestLargestCommitsSucceedWhileTheirKeysExpire runs a script and a transaction over 100,000 keys, of which one expires in each
// millisecond. It needs real time: in a simulation, a run takes no time, however many keys it has.
func TestLargestCommitsSucceedWhileTheirKeysExpire(t *testing.T) {
	onlyLong(t, "TestSimAStagedCommitSucceedsWhileItsKeysExpire has fewer keys")
	t.Parallel()
	const keys = 100_000
	var persists [][]string
	for i := range keys {
		persists = append(persists, []string{"PERSIST", fmt.Sprint("k", i+1)})
	}
	for name, test := range map[string]struct {
		groups  string
		persist programStep
	}{
		"a script over several groups": {"3", stepOverKeys(t, keys, "redis.call('persist', k)")},
		"a transaction in one group":   {"1", programStep{form: sentInMulti, commands: persists}},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, 3, "--resp-mode", "standalone", "--groups", test.groups)
			c.waitCaughtUp()
			conn := dialRedis(t, c.nodes[0].RESP)
			conn.mustSum(t, stepOverKeys(t, keys, fillStrings))
			persisted := conn.mustSum(t, test.persist)
			if persisted == 0 || persisted == keys {
				t.Errorf("PERSIST found %d of %d keys, want some of them expired", persisted, keys)
			}
			lasting := conn.mustSum(t, stepOverKeys(t, keys, "redis.call('pttl', k) == -1 and 1 or 0"))
			if lasting != persisted {
				t.Errorf("%d keys have no deadline, want %d", lasting, persisted)
			}
		})
	}
}

func stepOverKeys(t *testing.T, keys int, expression string) programStep {
	return commandStep(0, splitLine(t, overKeys(keys, expression))...)
}

// mustSum returns the integer that a script replies, or the sum of those of a transaction.
func (c *redisConn) mustSum(t *testing.T, step programStep) (sum int) {
	t.Helper()
	results, err := c.exchange([]programStep{step})
	if err != nil {
		t.Fatalf("%.300v", err)
	}
	replies := results[0].Items
	for _, text := range leavesOf(replies[len(replies)-1:]) {
		n, ok := integerIn(text)
		if !ok {
			t.Fatalf("%.200v: got %q, want an integer", step, text)
		}
		sum += n
	}
	return sum
}
