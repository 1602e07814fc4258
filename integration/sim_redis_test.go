package integration

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// simFronts are the Redis fronts of all nodes.
type simFronts struct {
	cluster *simCluster
	byNode  sync.Map
}

// serve starts a front at each running node that has none.
func (f *simFronts) serve() {
	for id, s := range f.cluster.nodes {
		if s.node != nil && s.ending == nil {
			f.byNode.Store(id, f.cluster.serveRedis(id))
		}
	}
}

func (f *simFronts) dial(id string) *redisConn {
	front, _ := f.byNode.Load(id)
	return front.(*simFront).dial()
}

func (f *simFronts) dialAny(random *rand.Rand) *redisConn {
	return f.dial(f.cluster.init[random.IntN(len(f.cluster.init))].ID)
}

// TestSimRedisProgramsHold under all faults, within a group and over several.
func TestSimRedisProgramsHold(t *testing.T) {
	simulateSeeds(t, 3, simulateRedisPrograms)
}

func TestSimRedisProgramsHoldWithAWitness(t *testing.T) {
	t.Parallel()
	simulateWitnessSeeds(t, 1, simulateRedisPrograms)
}

func simulateRedisPrograms(t *testing.T, seed uint64) (counts *tally) {
	inFakeTime(t, func(t *testing.T) { counts = holdRedisPrograms(t, newSimScene(seed)) })
	return counts
}

func holdRedisPrograms(t *testing.T, scene simScene) *tally {
	t.Logf("%+v", scene)
	c := newUnformedCluster(t, scene.nodes, scene.groups)
	c.tune = func(cfg *shard.Config) {
		scene.tune(cfg)
		if scene.seed%4 == 1 && !hasWitness(scene.seed) { // the log has commands instead of pages
			cfg.Features.Newest = op.LargeTransactions - 1
		}
	}
	c.chooseWitnesses(scene.seed)
	c.fabric.SetDelay(scene.delay)
	nemesis, fronts := newSimNemesis(c, newDice(scene.seed, 0), scene.disks), &simFronts{cluster: c}
	c.form()
	nemesis.open()
	fronts.serve()
	one, several := newRedisJournal(t, "{one}"), newRedisJournal(t, "several:")
	stopOne, stopSeveral := one.begin(scene.seed, 4, 2*scene.thinking, fronts.dialAny), several.begin(^scene.seed, 6, 2*scene.thinking, fronts.dialAny)
	time.Sleep(time.Second)
	for turn, end := uint64(1), time.Now().Add(simTrouble); time.Now().Before(end); turn++ {
		nemesis.random.turn(turn)
		time.Sleep(time.Duration(nemesis.random.Int64N(int64(scene.strikes))))
		nemesis.strike()
		fronts.serve()
	}
	stopOne()
	stopSeveral()
	nemesis.recover(t)
	fronts.serve()
	nemesis.awaitRenewed()
	conn := fronts.dial("n1")
	defer conn.conn.Close()
	one.check(conn)
	several.check(conn)
	c.checkDigests()
	return nemesis.service.tally
}

// TestSimADeadNodeLeavesNoKeyLocked, though it was running scripts over several groups. With five nodes, some have no replica of a group.
func TestSimADeadNodeLeavesNoKeyLocked(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newSimCluster(t, 5, 4)
		fronts, j, disk := &simFronts{cluster: c}, newRedisJournal(t, "several:"), slowDisk(1, 2*time.Millisecond)
		for _, s := range c.nodes {
			s.fault.Store(&disk)
		}
		for i, victim := range c.init {
			fronts.serve()
			busy, other := fronts.dial(victim.ID), fronts.dial(c.without(victim.ID)[0])
			var writer sync.WaitGroup
			writer.Go(func() {
				for n := 0; j.add(busy, fmt.Sprint(i, "-", n)); n++ {
				}
			})
			time.Sleep(200 * time.Millisecond)
			if err := c.nodes[victim.ID].net.Close(); err != nil { // before its front can finish anything
				t.Fatal(err)
			}
			died := time.Now()
			if done := j.add(other, fmt.Sprint("after-", i)); !done || time.Since(died) > 300*time.Millisecond {
				t.Errorf("a script ends %v after the death of %s; done: %v", time.Since(died), victim.ID, done)
			}
			c.halt(victim.ID)
			writer.Wait()
			j.check(other)
			c.restart(victim.ID)
			time.Sleep(10 * time.Second)
		}
	})
}

// TestSimClientsOfOtherNodesAreServedBeforeThePushersNextCommand, which deletes the key.
func TestSimClientsOfOtherNodesAreServedBeforeThePushersNextCommand(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		fronts := &simFronts{cluster: newSimCluster(t, 3, 4)}
		fronts.serve()
		pusher, blocked := fronts.dial("n1"), fronts.dial("n2")
		for i, c := range []struct{ before, wait, push string }{
			{"PING", "BLPOP a 60", "RPUSH a element"},
			{"PING", "BLMOVE b done LEFT RIGHT 60", "RPUSH b element"},
			{"PING", "XREAD BLOCK 60000 STREAMS c $", "XADD c * f element"},
			{"XGROUP CREATE d g $ MKSTREAM", "XREADGROUP GROUP g me BLOCK 60000 STREAMS d >", "XADD d * f element"},
		} {
			pusher.must(t, strings.Fields(c.before)...)
			fmt.Fprintf(blocked.conn, "%s\r\n", c.wait)
			time.Sleep(20*time.Millisecond + time.Duration(i%2)*10*time.Second)
			fmt.Fprintf(pusher.conn, "%s\r\nDEL %s\r\n", c.push, strings.Fields(c.push)[1])
			if got, err := blocked.read(); !strings.Contains(got, "element") {
				t.Errorf("%s: %q, %v; want the element", c.wait, got, err)
			}
			for range 2 {
				if _, err := pusher.read(); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// TestSimReadsOfManyKeysShowWritesInOrder: a writer counts up one key after the other, and the groups answer at different speeds.
func TestSimReadsOfManyKeysShowWritesInOrder(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newSimCluster(t, 3, 4)
		fronts, keys := &simFronts{cluster: c}, strings.Fields("a b c d e f")
		for i, n := range c.init {
			disk := slowDisk(uint64(i), 2*time.Millisecond)
			c.nodes[n.ID].fault.Store(&disk)
		}
		fronts.serve()
		writer := fronts.dial("n1")
		var readers sync.WaitGroup
		var over atomic.Bool
		for request, replies := range map[string]int{"MGET f e d c b a\r\n": 1, "GET f\r\nGET e\r\nGET d\r\nGET c\r\nGET b\r\nGET a\r\n": 6} {
			reader := fronts.dial("n2")
			readers.Go(func() {
				for ; !over.Load(); time.Sleep(time.Millisecond) {
					fmt.Fprint(reader.conn, request)
					var counts []int
					for range replies {
						reply, _ := reader.read()
						for line := range strings.FieldsSeq(strings.ReplaceAll(reply, "$-1", "0")) {
							if n, ok := integerIn(line); ok {
								counts = append(counts, n)
							}
						}
					}
					if len(counts) != len(keys) || !slices.IsSorted(counts) {
						t.Errorf("%q shows %v: a later write without an earlier one", request, counts)
						return
					}
				}
			})
		}
		for range 60 {
			fmt.Fprintf(writer.conn, "INCR %s\r\n", strings.Join(keys, "\r\nINCR "))
			for range keys {
				if reply, err := writer.read(); !strings.HasPrefix(reply, ":") {
					t.Errorf("INCR: %q, %v", reply, err)
				}
			}
		}
		over.Store(true)
		readers.Wait()
	})
}
