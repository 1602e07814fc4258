package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// simFronts are the Redis fronts of all nodes.
type simFronts struct {
	cluster *simcluster.Cluster
	byNode  sync.Map
}

// serve starts a front at each running node that has none.
func (f *simFronts) serve() {
	for id, s := range f.cluster.Nodes {
		if s.Node != nil && s.Ending == nil {
			f.byNode.Store(id, f.cluster.ServeRedis(id))
		}
	}
}

func (f *simFronts) dial(id string) *redisconn.Conn {
	front, _ := f.byNode.Load(id)
	return front.(*simcluster.Front).Dial()
}

func (f *simFronts) dialAny(random *rand.Rand) *redisconn.Conn {
	return f.dial(f.cluster.Init[random.IntN(len(f.cluster.Init))].ID)
}

// TestSimRedisProgramsHold under all faults, within a group and over several.
func TestSimRedisProgramsHold(t *testing.T) {
	simcluster.RunSeeds(t, 3, simulateRedisPrograms)
}

func TestSimRedisProgramsHoldWithAWitness(t *testing.T) {
	t.Parallel()
	simcluster.RunWitnessSeeds(t, 1, simulateRedisPrograms)
}

func simulateRedisPrograms(t *testing.T, seed uint64) (counts *workload.Tally) {
	simcluster.InFakeTime(t, func(t *testing.T) { counts = holdRedisPrograms(t, simcluster.NewScene(seed)) })
	return counts
}

func holdRedisPrograms(t *testing.T, scene simcluster.Scene) *workload.Tally {
	t.Logf("%+v", scene)
	c := simcluster.NewUnformed(t, scene.Nodes, scene.Groups)
	c.Tune = scene.Tune
	c.ChooseWitnesses(scene.Seed)
	c.Fabric.SetDelay(scene.Delay)
	nemesis, fronts := simcluster.NewNemesis(c, workload.NewDice(scene.Seed, 0), scene.Disks), &simFronts{cluster: c}
	c.Form()
	nemesis.Open()
	fronts.serve()
	one, several := redisload.NewJournal(t, "{one}"), redisload.NewJournal(t, "several:")
	stopOne, stopSeveral := one.Begin(scene.Seed, 4, 2*scene.Thinking, fronts.dialAny), several.Begin(^scene.Seed, 6, 2*scene.Thinking, fronts.dialAny)
	time.Sleep(time.Second)
	for turn, end := uint64(1), time.Now().Add(simcluster.FaultTime); time.Now().Before(end); turn++ {
		nemesis.Random.Turn(turn)
		time.Sleep(time.Duration(nemesis.Random.Int64N(int64(scene.Strikes))))
		nemesis.Strike()
		fronts.serve()
	}
	stopOne()
	stopSeveral()
	nemesis.Recover(t)
	fronts.serve()
	nemesis.AwaitRenewed()
	conn := fronts.dial("n1")
	defer conn.Socket.Close()
	one.Check(conn)
	several.Check(conn)
	c.CheckDigests()
	return nemesis.Service.Tally
}

// TestSimADeadNodeLeavesNoKeyLocked, though it was running scripts over several groups. With five nodes, some have no replica of a group.
func TestSimADeadNodeLeavesNoKeyLocked(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 4)
		fronts, j, disk := &simFronts{cluster: c}, redisload.NewJournal(t, "several:"), simcluster.SlowDisk(1, 2*time.Millisecond)
		for _, s := range c.Nodes {
			s.Fault.Store(&disk)
		}
		for i, victim := range c.Init {
			fronts.serve()
			busy, other := fronts.dial(victim.ID), fronts.dial(c.Without(victim.ID)[0])
			var writer sync.WaitGroup
			writer.Go(func() {
				for n := 0; j.Add(busy, fmt.Sprint(i, "-", n)); n++ {
				}
			})
			time.Sleep(200 * time.Millisecond)
			if err := c.Nodes[victim.ID].Net.Close(); err != nil { // before its front can finish anything
				t.Fatal(err)
			}
			died := time.Now()
			if done := j.Add(other, fmt.Sprint("after-", i)); !done || time.Since(died) > 300*time.Millisecond {
				t.Errorf("a script ends %v after the death of %s; done: %v", time.Since(died), victim.ID, done)
			}
			c.Halt(victim.ID)
			writer.Wait()
			j.Check(other)
			c.Restart(victim.ID)
			time.Sleep(10 * time.Second)
		}
	})
}

// TestSimClientsOfOtherNodesAreServedBeforeThePushersNextCommand, which deletes the key.
func TestSimClientsOfOtherNodesAreServedBeforeThePushersNextCommand(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		fronts := &simFronts{cluster: simcluster.New(t, 3, 4)}
		fronts.serve()
		pusher, blocked := fronts.dial("n1"), fronts.dial("n2")
		for i, c := range []struct{ before, wait, push string }{
			{"PING", "BLPOP a 60", "RPUSH a element"},
			{"PING", "BLMOVE b done LEFT RIGHT 60", "RPUSH b element"},
			{"PING", "XREAD BLOCK 60000 STREAMS c $", "XADD c * f element"},
			{"XGROUP CREATE d g $ MKSTREAM", "XREADGROUP GROUP g me BLOCK 60000 STREAMS d >", "XADD d * f element"},
		} {
			pusher.Must(t, strings.Fields(c.before)...)
			fmt.Fprintf(blocked.Socket, "%s\r\n", c.wait)
			time.Sleep(20*time.Millisecond + time.Duration(i%2)*10*time.Second)
			fmt.Fprintf(pusher.Socket, "%s\r\nDEL %s\r\n", c.push, strings.Fields(c.push)[1])
			if got, err := blocked.Read(); !strings.Contains(got, "element") {
				t.Errorf("%s: %q, %v; want the element", c.wait, got, err)
			}
			for range 2 {
				if _, err := pusher.Read(); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// TestSimReadsOfManyKeysShowWritesInOrder: a writer counts up one key after the other, and the groups answer at different speeds.
func TestSimReadsOfManyKeysShowWritesInOrder(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 4)
		fronts, keys := &simFronts{cluster: c}, strings.Fields("a b c d e f")
		for i, n := range c.Init {
			disk := simcluster.SlowDisk(uint64(i), 2*time.Millisecond)
			c.Nodes[n.ID].Fault.Store(&disk)
		}
		fronts.serve()
		writer := fronts.dial("n1")
		var readers sync.WaitGroup
		var over atomic.Bool
		for request, replies := range map[string]int{"MGET f e d c b a\r\n": 1, "GET f\r\nGET e\r\nGET d\r\nGET c\r\nGET b\r\nGET a\r\n": 6} {
			reader := fronts.dial("n2")
			readers.Go(func() {
				for ; !over.Load(); time.Sleep(time.Millisecond) {
					fmt.Fprint(reader.Socket, request)
					var counts []int
					for range replies {
						reply, _ := reader.Read()
						for line := range strings.FieldsSeq(strings.ReplaceAll(reply, "$-1", "0")) {
							if n, ok := redisconn.IntegerIn(line); ok {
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
			fmt.Fprintf(writer.Socket, "INCR %s\r\n", strings.Join(keys, "\r\nINCR "))
			for range keys {
				if reply, err := writer.Read(); !strings.HasPrefix(reply, ":") {
					t.Errorf("INCR: %q, %v", reply, err)
				}
			}
		}
		over.Store(true)
		readers.Wait()
	})
}
