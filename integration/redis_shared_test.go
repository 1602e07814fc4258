package integration

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/redis"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

// Checked workloads whose callers share Redis connections. A reply that reaches the wrong caller is noticed: transactions and scripts
// echo an id, values are unique, and each caller's counter has a range of its own.

// TestSimOrderHoldsOnSharedConnections under all faults, with a delay between the nodes. Seeds take turns between a standalone cluster
// with one group, one with several, and cluster mode.
func TestSimOrderHoldsOnSharedConnections(t *testing.T) {
	t.Parallel()
	simulateSeeds(t, 3, simulateSharedConnections)
}

func TestSimOrderHoldsOnSharedConnectionsWithAWitness(t *testing.T) {
	t.Parallel()
	simulateWitnessSeeds(t, 1, simulateSharedConnections)
}

func simulateSharedConnections(t *testing.T, seed uint64) *tally {
	var shared *sharedCrowd
	inFakeTime(t, func(t *testing.T) { shared = shareUnderFaults(t, newSimScene(seed)) })
	shared.checkHistories(t)
	return shared.tally
}

func shareUnderFaults(t *testing.T, scene simScene) *sharedCrowd {
	if scene.seed%3 == 1 {
		scene.groups = 1
	}
	scene.delay = max(scene.delay, 500*time.Microsecond)
	t.Logf("%+v", scene)
	c := newUnformedCluster(t, scene.nodes, scene.groups)
	c.tune = scene.tune
	c.chooseWitnesses(scene.seed)
	if scene.seed%3 != 0 {
		c.makeStandalone()
	}
	c.fabric.SetDelay(scene.delay)
	nemesis := newSimNemesis(c, newDice(scene.seed, 0), scene.disks/5)
	c.form()
	nemesis.open()
	fronts := &simFronts{cluster: c}
	fronts.serve()

	shared := newSharedCrowd(t, scene.seed, nemesis.service.tally)
	defer shared.stop()
	for _, member := range c.init {
		shared.join(func() *redisConn { return fronts.dial(member.ID) })
	}
	shared.startOnBeat()
	time.Sleep(2 * time.Second)
	for end := time.Now().Add(simTrouble / 2); time.Now().Before(end); {
		nemesis.strike()
		fronts.serve()
		time.Sleep(time.Duration(nemesis.random.Int64N(int64(scene.strikes))))
	}
	nemesis.recover(t)
	fronts.serve()
	shared.stop()
	nemesis.awaitRenewed()
	time.Sleep(30 * time.Second) // a dead coordinator locks its keys for up to 20 s
	shared.checkData(fronts.dial("n1"))
	c.checkDigests()
	return shared
}

// TestOrderHoldsOnSharedConnections has real sockets, and kills the master.
func TestOrderHoldsOnSharedConnections(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t, 3, "--resp-mode", "standalone")
	shared := newSharedCrowd(t, 1, newTally())
	defer shared.stop()
	for _, node := range c.nodes {
		shared.join(func() *redisConn {
			conn, err := node.dialRedis()
			if err != nil {
				return nil
			}
			return &redisConn{conn, bufio.NewReader(conn)}
		})
	}
	shared.startInRounds()
	shared.await(1000)
	master := c.leader(1)
	master.kill()
	shared.await(1000)
	shared.stop()
	shared.checkData(dialRedis(t, c.others(master)[0].RESP))
	shared.checkHistories(t)
}

// sharedWorkload is a workload for callers that share connections.
type sharedWorkload interface {
	// step does one thing. Many callers call it at once.
	step(*sharedCaller)
	// check compares the data of a healthy cluster with what the callers were told.
	check(*testing.T, *redisConn)
}

// sharedCrowd runs all shared workloads.
type sharedCrowd struct {
	t         *testing.T
	seed      uint64
	tally     *tally
	registers *sharedRegisters
	counters  *sharedCounters
	news      *sharedNews
	workloads []sharedWorkload
	conns     []*sharedConn
	callers   []*sharedCaller

	running context.Context
	cancel  context.CancelFunc
	clients sync.WaitGroup // callers and subscribers
	serving sync.WaitGroup // conns
}

func newSharedCrowd(t *testing.T, seed uint64, counts *tally) *sharedCrowd {
	s := &sharedCrowd{t: t, seed: seed, tally: counts, registers: newSharedRegisters(), counters: &sharedCounters{}, news: &sharedNews{}}
	s.workloads = []sharedWorkload{s.registers, s.counters, sharedBank{}, newSharedQueue(), s.news, sharedJournal{newRedisJournal(t, "journal:")}}
	s.running, s.cancel = context.WithCancel(t.Context())
	return s
}

// join adds the connections to one node, and their callers. Two connections carry only single-key commands, since a node merges such
// pipelines of different connections.
func (s *sharedCrowd) join(dial func() *redisConn) {
	for range 2 {
		s.share(dial, 8, s.workloads)
		s.share(dial, 3, []sharedWorkload{s.counters})
	}
	s.clients.Go(func() {
		for ; s.running.Err() == nil; time.Sleep(100 * time.Millisecond) {
			s.news.follow(s.running, s.t, dial)
		}
	})
}

func (s *sharedCrowd) share(dial func() *redisConn, callers int, workloads []sharedWorkload) {
	conn := &sharedConn{t: s.t, dial: dial, calls: make(chan *sharedCall, maxSharers), tally: s.tally}
	s.conns = append(s.conns, conn)
	s.serving.Go(conn.run)
	for range callers {
		who := len(s.callers) + 1
		s.callers = append(s.callers, &sharedCaller{sharedConn: conn, who: who, workloads: workloads, random: newDice(s.seed, uint64(who)).Rand})
	}
}

// startOnBeat is for fake time. All idle callers begin a burst at each beat, so that their requests meet.
func (s *sharedCrowd) startOnBeat() {
	const beat = 250 * time.Millisecond
	for _, caller := range s.callers {
		s.clients.Go(func() {
			for s.running.Err() == nil {
				time.Sleep(time.Until(time.Now().Truncate(beat).Add(beat)))
				caller.burst()
			}
		})
	}
}

// startInRounds is for real time. All callers begin a burst when the last one has ended, so those of a dead node do not spin.
func (s *sharedCrowd) startInRounds() {
	s.clients.Go(func() {
		for s.running.Err() == nil {
			var round sync.WaitGroup
			for _, caller := range s.callers {
				round.Go(caller.burst)
			}
			round.Wait()
		}
	})
}

// await returns when so many more calls have succeeded.
func (s *sharedCrowd) await(calls int) {
	want := s.tally.done() + calls
	if !comesTrue(patience, func() bool { return s.tally.done() >= want }) {
		s.t.Fatalf("the callers make no progress: %v", s.tally)
	}
}

// stop may be called again.
func (s *sharedCrowd) stop() {
	s.cancel()
	s.clients.Wait()
	for _, conn := range s.conns {
		close(conn.calls)
	}
	s.conns = nil
	s.serving.Wait()
}

func (s *sharedCrowd) checkData(conn *redisConn) {
	defer conn.conn.Close()
	for _, workload := range s.workloads {
		workload.check(s.t, conn)
	}
	if s.tally.done() < 200 {
		s.t.Errorf("too few calls succeeded to prove anything: %v", s.tally)
	}
}

// checkHistories must be called outside of fake time.
func (s *sharedCrowd) checkHistories(t *testing.T) {
	for _, object := range s.registers.objects.made() {
		if err := object.check(registerModel); err != nil {
			t.Fatal(err)
		}
	}
}

// sharedCaller is one of the callers of a connection.
type sharedCaller struct {
	*sharedConn
	who       int
	workloads []sharedWorkload
	random    *rand.Rand
	ids       int
}

// burst does up to four steps of random workloads.
func (c *sharedCaller) burst() {
	for range c.random.IntN(5) {
		c.workloads[c.random.IntN(len(c.workloads))].step(c)
	}
}

// newID returns a text that is unique in the run.
func (c *sharedCaller) newID() string {
	c.ids++
	return fmt.Sprint(c.who, "-", c.ids)
}

// atomically runs commands as a transaction or a script, and a single command also as it is. If they are done, it returns a reply each.
func (c *sharedCaller) atomically(commands ...[]string) ([]redis.Reply, outcome) {
	if len(commands) == 1 && c.random.IntN(3) > 0 {
		return c.pipeline(commands...)
	}
	id := c.newID()
	step := programStep{form: []string{sentInMulti, sentByCall}[c.random.IntN(2)], commands: append(commands, []string{"ECHO", id})}
	replies, out := c.pipeline(step.requests()...)
	if out != done {
		return nil, out
	}
	results := replies[len(replies)-1].Items
	if len(results) != len(step.commands) || results[len(commands)].Content() != id {
		c.t.Errorf("%s %q got the replies %q", step.form, step.commands, replies)
		return nil, unknown
	}
	return results[:len(commands)], done
}

// mustReply returns the parsed reply to a command that must succeed.
func (c *redisConn) mustReply(t *testing.T, args ...string) redis.Reply {
	t.Helper()
	results, err := c.exchange([]programStep{commandStep(0, args...)})
	if err != nil || results[0].Items[0].Text[0] == '-' {
		t.Fatalf("%q: %q, %v", args, results, err)
	}
	return results[0].Items[0]
}
