package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
)

// These tests are about the time between the reply to a Redis transaction over several groups, and its Finish.

// same returns the reply that has a value for the key of each group.
func (c *roundsCluster) same(value any) string {
	return strings.TrimSpace(strings.Repeat(fmt.Sprint(value, " "), len(c.keys)))
}

// lockedKeys returns how many keys are locked at a node.
func (c *roundsCluster) lockedKeys(node string) (locks int64) {
	for _, r := range c.Nodes[node].Node.Status().Replicas {
		locks += r.Locks
	}
	return locks
}

func TestSimTransactionsOverGroupsTakeTwoRoundTrips(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 4, func(t *testing.T, c *roundsCluster) {
		client := c.connect("n1")
		client.run(c.each("RPUSH {%s}list" + strings.Repeat(" element", 900))...)
		time.Sleep(time.Second)
		for i := 1; i <= 10; i++ {
			client.wantWithin(2, c.same(i), inMulti(c.each("INCR %s")...)...)
			client.wantWithin(0, c.same(i), inMulti(c.each("GET %s")...)...)
		}
		for i := 1; i <= 10; i++ {
			client.wantWithin(2, fmt.Sprint(900+i), slices.Concat(c.each("INCR %s"), c.each("RPUSH {%s}list x"))...)
		}
		client.wantWithin(2, c.same(1), inMulti(c.each("DEL %s")...)...)
		client.wantWithin(2, c.same(1), inMulti(c.each("INCR %s")...)...)
		time.Sleep(time.Second)
		c.NoLocks()
		c.CheckDigests()
	})
}

func TestSimTransactionsOverGroupsTakeThreeRoundTripsAtAFollower(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 4, func(t *testing.T, c *roundsCluster) {
		client := c.connect("n2")
		for i := 1; i <= 10; i++ {
			client.wantWithin(3, c.same(i), inMulti(c.each("INCR %s")...)...)
			time.Sleep(roundTime / 8)
		}
	})
}

// TestSimAFollowerTakesOverFromTheLeader, which is cut off at each step of a transaction that it coordinates for the follower.
func TestSimAFollowerTakesOverFromTheLeader(t *testing.T) {
	t.Parallel()
	for after := roundTime / 4; after < 3*roundTime; after += roundTime / 2 {
		for _, cut := range []func(c *roundsCluster){
			func(c *roundsCluster) { c.Fabric.Isolate("n1") },
			func(c *roundsCluster) { // the leader ends the transaction meanwhile
				c.Fabric.CutOneWay("n1", "n2")
				time.AfterFunc(2*time.Second, c.Fabric.HealAll)
			},
			func(c *roundsCluster) { c.Fabric.Reset("n1", "n2") },
		} {
			inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
				client := c.connect("n2")
				time.AfterFunc(after, func() { cut(c) })
				client.want("1 1", inMulti(c.each("INCR %s")...)...)
				c.connect("n3").wantWithin(10, "1 1", "MGET "+c.all())
			})
		}
	}
}

// TestSimAFollowerFinishesForALeaderThatFailsAfterItsReply. The attempt has the follower's number, so no new leader takes it for abandoned.
func TestSimAFollowerFinishesForALeaderThatFailsAfterItsReply(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		c.connect("n2").want("1 1", inMulti(c.each("INCR %s")...)...)
		c.Fabric.Isolate("n1")
		began := time.Now()
		c.connect("n3").want("1 1", "MGET "+c.all())
		if took := time.Since(began); took > 1500*time.Millisecond {
			t.Errorf("the keys were locked for %v, want the time of an election", took)
		}
	})
}

func TestSimNoReadFallsBetweenDecideAndFinish(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		reads := [][2]string{{"MGET " + c.all(), "1 1"}, {"DBSIZE", "2"}, {`EVAL "return redis.call('mget', unpack(KEYS))" 2 ` + c.all(), "1 1"}}
		for _, key := range c.keys {
			reads = append(reads, [][2]string{{"GET " + key, "1"}, {"TYPE " + key, "string"}, {"KEYS " + key, key}, {"INCR " + key, "2"}, {"SETNX " + key + " 5", "0"}}...)
		}
		for _, tc := range []struct{ writer, reader, level string }{ // without a reader, the writer's connection reads
			{"n1", "n1", "fresh"}, {"n1", "n2", "fresh"}, {"n2", "n1", "fresh"}, {"n1", "n1", "linearizable"}, {"n1", "n2", "linearizable"},
			{"n1", "", "session"}, {"n2", "", "session"}, {"n1", "n1", "local"}, {"n2", "n1", "bounded 1"},
		} {
			t.Logf("%+v", tc)
			writer := c.connect(tc.writer)
			reader := writer
			if tc.reader != "" {
				reader = c.connect(tc.reader)
			}
			reader.want("OK", "READMODE "+tc.level)
			for _, read := range reads {
				writer.run("DEL " + c.all())
				reader.repeat("MGET " + c.all())
				writer.want("1 1", inMulti(c.each("INCR %s")...)...)
				if c.lockedKeys("n1") == 0 {
					t.Fatal("the reply has waited for Finish")
				}
				reader.want(read[1], read[0])
			}
		}
	})
}

func TestSimABackupHasATransactionBeforeItsFinish(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 3, func(t *testing.T, c *roundsCluster) {
		native := c.From("n1")
		c.connect("n1").want(c.same(1), inMulti(c.each("INCR %s")...)...)
		saved, err := workload.SavedNumbers(t.Context(), native)
		if err != nil || len(saved) != len(c.keys) {
			t.Errorf("the backup has %v, %v; want the keys %v", saved, err, c.keys)
		}
	})
}

func TestSimAnAcknowledgedTransactionOutlivesItsCoordinator(t *testing.T) {
	t.Parallel()
	for _, victims := range [][]string{{"n1"}, {"n1", "n2", "n3"}} {
		inRoundsCluster(t, 3, func(t *testing.T, c *roundsCluster) {
			c.connect("n1").want(c.same(1), inMulti(c.each("INCR %s")...)...)
			c.Fabric.Isolate("n1")
			died := time.Now()
			for _, id := range victims {
				c.Halt(id)
			}
			c.Fabric.HealAll()
			if len(victims) > 1 {
				for _, id := range victims {
					c.Restart(id)
				}
				c.fronts.serve()
				c.WaitReady()
			}
			c.connect("n2").want(c.same(1), "MGET "+c.all())
			if took := time.Since(died); took >= op.TxnPatience*time.Millisecond*4/5 {
				t.Errorf("after the death of %v, the keys were locked for %v", victims, took)
			}
		})
	}
}
