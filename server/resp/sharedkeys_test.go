package resp

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Several connections send random pipelines over the same keys, so that their units share transactions. Redis then runs the units in their
// commit order. All replies and the stored keys must be the same.

var programSeeds = flag.Int("programs", 1, "multiplies the number of random programs over shared keys")

const plantedFailure = "planted failure"

// faultyReads lets one read of the executor fail: at the replica here, and then at the leader.
type faultyReads struct {
	Replicas
	remote    bool         // no replica here can answer
	countdown atomic.Int64 // reads until the one that fails
	failing   atomic.Bool  // the next request fails
	expected  atomic.Int64 // jobs for which the first run waits
	arrived   sync.WaitGroup
}

func (f *faultyReads) View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.GroupView)) bool {
	if isViewOfExpirer(key) {
		return false
	}
	if f.remote {
		return false
	}
	if f.countdown.Add(-1) == 0 {
		f.failing.Store(true)
		return false
	}
	return f.Replicas.View(ctx, group, key, bound, clock, read)
}

func (f *faultyReads) answer(req op.Request, _ op.Result) *op.Error {
	if !isReadOfExecutor(req.Op) {
		return nil
	}
	due := f.countdown.Add(-1) == 0
	missedHere := f.failing.Swap(false)
	if due || missedHere {
		return op.Invalid("read", plantedFailure)
	}
	return nil
}

func isReadOfExecutor(o op.Op) bool {
	switch o := o.(type) {
	case op.Get:
		return o.Inspect
	case op.GetRange, op.Elements:
		return true
	case txnop.Txn: // of pages
		return len(o.Then) > 0 && o.Then[0].Code() == op.CodeGet
	}
	return false
}

// Applied is called for each new job.
func (f *faultyReads) Applied(group uint64) uint64 {
	if f.expected.Add(-1) >= 0 {
		f.arrived.Done()
	}
	return f.Replicas.Applied(group)
}

// NewReservation is called before a run takes the waiting jobs.
func (f *faultyReads) NewReservation() uint64 {
	f.arrived.Wait()
	return f.Replicas.NewReservation()
}

// sharedKeysRig runs programs on a node and on Redis.
type sharedKeysRig struct {
	t       *testing.T
	reads   *faultyReads
	redis   *testClient
	clients []*testClient
}

func dialOracle(t *testing.T) *testClient {
	conn := oracle.Start(t)
	return &testClient{t, conn, bufio.NewReader(conn)}
}

func newSharedKeysRig(t *testing.T, connections int, remote bool) *sharedKeysRig {
	rig := &sharedKeysRig{t: t, redis: dialOracle(t)}
	node := newTestNode(t)
	changeAndWait(t, node, clusterop.SetConfig{Name: "max-value-bytes", Value: strconv.Itoa(op.MaxValueLimit)})
	rig.reads = &faultyReads{Replicas: node.Shard.Replicas(), remote: remote}
	node.bend = rig.reads.answer
	_, addr := startServer(t, ServerConfig{Node: node, Replicas: rig.reads, CommandTimeout: time.Minute, MaxWait: time.Minute, MaxUnsent: 1 << 30})
	for range connections {
		rig.clients = append(rig.clients, dial(t, addr))
	}
	return rig
}

func encodeAll(commands [][]string) string {
	var text strings.Builder
	for _, command := range commands {
		text.WriteString(bulks(command...))
	}
	return text.String()
}

func (c *testClient) readReplies(n int) (replies []string) {
	for range n {
		replies = append(replies, c.read())
	}
	return replies
}

// doAll sends a pipeline, and returns its replies.
func (c *testClient) doAll(commands ...[]string) []string {
	if _, err := io.WriteString(c.conn, encodeAll(commands)); err != nil {
		c.t.Fatal(err)
	}
	return c.readReplies(len(commands))
}

// answeredUnit is a unit with the node's replies.
type answeredUnit struct {
	programUnit
	replies []string
}

func (u answeredUnit) hasPosition(position int) bool {
	return u.numbered && strings.HasPrefix(u.replies[len(u.replies)-1], fmt.Sprintf("[:%d ", position))
}

func (u answeredUnit) String() string {
	return fmt.Sprintf("%.1000s got %.200q", fmt.Sprintf("%.30q", u.commands), u.replies)
}

// check runs a program in which the read with a number fails, or none for 0. It reports whether the program had so many reads.
func (r *sharedKeysRig) check(p program, failingRead int64) (reached bool) {
	r.compare(slices.Concat([][]string{{"FLUSHALL"}}, p.setup))
	r.reads.countdown.Store(failingRead)
	answered := r.send(p.pipelines)
	reached = r.reads.countdown.Swap(0) <= 0
	r.reads.failing.Store(false)
	r.replay(answered)
	r.compare(p.contents)
	if r.t.Failed() {
		r.t.Fatalf("the failing read had the number %d", failingRead)
	}
	return reached
}

func (r *sharedKeysRig) compare(commands [][]string) {
	for _, command := range commands {
		got := r.clients[0].doAll(command)
		want := r.redis.doAll(command)
		if !slices.Equal(got, want) {
			r.t.Errorf("%.30q: %.200q, want %.200q", command[:min(len(command), 4)], got, want)
		}
	}
}

// send leaves out a unit that has reported the planted failure, so the replay proves that it had no effect.
func (r *sharedKeysRig) send(pipelines [][]programUnit) [][]answeredUnit {
	r.reads.arrived.Add(len(pipelines))
	r.reads.expected.Store(int64(len(pipelines)))
	var writers sync.WaitGroup
	for i, units := range pipelines {
		var commands [][]string
		for _, u := range units {
			commands = append(commands, u.commands...)
		}
		writers.Go(func() { _, _ = io.WriteString(r.clients[i].conn, encodeAll(commands)) }) // after an error, replies are missing
	}
	answered := make([][]answeredUnit, len(pipelines))
	for i, units := range pipelines {
		for _, u := range units {
			replies := r.clients[i].readReplies(len(u.commands))
			if !slices.ContainsFunc(replies, isPlantedFailure) {
				answered[i] = append(answered[i], answeredUnit{u, replies})
			}
		}
	}
	writers.Wait()
	return answered
}

func isPlantedFailure(reply string) bool {
	return strings.HasPrefix(reply, "-") && strings.Contains(reply, plantedFailure)
}

// replay runs the numbered units in their order. A copy must match a state between the numbered units around it. A single read may also
// run behind later writes of other keys, so it must match any state after the unit before it.
func (r *sharedKeysRig) replay(pipelines [][]answeredUnit) {
	var reads []answeredUnit // that have matched no state yet
	for position := 1; ; position++ {
		for i, units := range pipelines {
			for ; len(units) > 0 && !units[0].numbered; units = units[1:] {
				if len(units[0].commands) == 1 {
					reads = append(reads, units[0])
				} else if !r.matchesRedis(units[0]) {
					break
				}
			}
			pipelines[i] = units
		}
		reads = slices.DeleteFunc(reads, r.matchesRedis)
		next := slices.IndexFunc(pipelines, func(units []answeredUnit) bool { return len(units) > 0 && units[0].hasPosition(position) })
		if next < 0 {
			break
		}
		u := pipelines[next][0]
		pipelines[next] = pipelines[next][1:]
		want := r.redis.doAll(u.commands...)
		if !slices.Equal(u.replies, want) {
			r.t.Errorf("%v, want %.200q", u, want)
		}
	}
	for _, units := range append(pipelines, reads) {
		if len(units) > 0 {
			r.t.Errorf("no order explains that %v", units[0])
		}
	}
}

func (r *sharedKeysRig) matchesRedis(u answeredUnit) bool {
	return slices.Equal(u.replies, r.redis.doAll(u.commands...))
}

// eachProgramSeed runs a subtest for each seed. Every second one has only strings, and every third one uses several groups.
func eachProgramSeed(t *testing.T, seeds int, test func(t *testing.T, seed int, dice programDice)) {
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds * *programSeeds {
		dice := programDice{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), prefix: "{tag}", lengths: mediumLengths, counts: mediumCounts}
		dice.kinds = programKinds
		if seed%2 == 0 {
			dice.kinds = []string{"string"}
		}
		if seed%3 == 2 {
			dice.prefix = ""
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, seed, dice) })
	}
}

func TestPipelinesOverSharedKeysRunAsInRedis(t *testing.T) {
	t.Parallel()
	eachProgramSeed(t, 5, func(t *testing.T, seed int, dice programDice) {
		dice.lengths = slices.Concat(mediumLengths, largeLengths[:1+(seed+2)%len(largeLengths)])
		dice.counts = slices.Concat(mediumCounts, largeCounts)
		newSharedKeysRig(t, 5, seed%5 >= 3).check(dice.program(5, 8), 0)
	})
}

func TestEachReadOfTheExecutorMayFail(t *testing.T) {
	t.Parallel()
	eachProgramSeed(t, 6, func(t *testing.T, seed int, dice programDice) {
		rig := newSharedKeysRig(t, 4, seed%5 >= 3)
		p := dice.program(4, 3)
		for read := int64(1); ; read++ {
			reached := rig.check(p, read)
			if !reached && read == 1 {
				t.Fatal("no read has failed")
			}
			if !reached {
				return
			}
		}
	})
}

// TestAnInterruptedUnitLeavesNoTrace in the units behind it, or in the commit of those before it. Reading a long string interrupts a unit.
func TestAnInterruptedUnitLeavesNoTrace(t *testing.T) {
	t.Parallel()
	transaction := func(commands ...[]string) programUnit {
		return programUnit{numbered: true, commands: slices.Concat([][]string{{"MULTI"}, {"INCR", "{t}position"}}, commands, [][]string{{"EXEC"}})}
	}
	pipeline := []programUnit{
		transaction(words("STRLEN", "{t}log")),
		transaction(words("GET", "{t}log")),
		transaction(words("COPY", "{t}log", "{t}copy", "REPLACE")),
	}
	p := program{
		setup:     [][]string{{"APPEND", "{t}log", "first"}, {"APPEND", "{t}log", strings.Repeat("some line\n", 250_000)}},
		pipelines: slices.Repeat([][]programUnit{pipeline}, 4),
		contents:  [][]string{{"GET", "{t}log"}, {"GET", "{t}copy"}},
	}
	newSharedKeysRig(t, 4, false).check(p, 0)
}
