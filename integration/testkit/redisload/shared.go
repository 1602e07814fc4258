package redisload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// Checked workloads whose callers share Redis connections. A reply that reaches the wrong caller is noticed: transactions and scripts
// echo an id, values are unique, and each caller's counter has a range of its own.

// sharedWorkload is a workload for callers that share connections.
type sharedWorkload interface {
	// step does one thing. Many callers call it at once.
	step(*sharedCaller)
	// check compares the data of a healthy cluster with what the callers were told.
	check(*testing.T, *redisconn.Conn)
}

// SharedCrowd runs all shared workloads.
type SharedCrowd struct {
	T         *testing.T
	seed      uint64
	Tally     *workload.Tally
	registers *sharedRegisters
	counters  *sharedCounters
	news      *sharedNews
	workloads []sharedWorkload
	conns     []*sharedConn
	Callers   []*sharedCaller

	Running context.Context
	cancel  context.CancelFunc
	Clients sync.WaitGroup // callers and subscribers
	serving sync.WaitGroup // conns
}

func NewSharedCrowd(t *testing.T, seed uint64, counts *workload.Tally) *SharedCrowd {
	s := &SharedCrowd{T: t, seed: seed, Tally: counts, registers: newSharedRegisters(), counters: &sharedCounters{}, news: &sharedNews{}}
	s.workloads = []sharedWorkload{s.registers, s.counters, sharedBank{}, newSharedQueue(), s.news, sharedJournal{NewJournal(t, "journal:")}}
	s.Running, s.cancel = context.WithCancel(t.Context())
	return s
}

// Join adds the connections to one node, and their callers. Two connections carry only single-key commands, since a node merges such
// pipelines of different connections.
func (s *SharedCrowd) Join(dial func() *redisconn.Conn) {
	for range 2 {
		s.share(dial, 8, s.workloads)
		s.share(dial, 3, []sharedWorkload{s.counters})
	}
	s.Clients.Go(func() {
		for ; s.Running.Err() == nil; time.Sleep(100 * time.Millisecond) {
			s.news.follow(s.Running, s.T, dial)
		}
	})
}

func (s *SharedCrowd) share(dial func() *redisconn.Conn, callers int, workloads []sharedWorkload) {
	conn := &sharedConn{t: s.T, dial: dial, calls: make(chan *sharedCall, maxSharers), tally: s.Tally}
	s.conns = append(s.conns, conn)
	s.serving.Go(conn.run)
	for range callers {
		who := len(s.Callers) + 1
		s.Callers = append(s.Callers, &sharedCaller{sharedConn: conn, who: who, workloads: workloads, random: workload.NewDice(s.seed, uint64(who)).Rand})
	}
}

// StartOnBeat is for fake time. All idle callers begin a burst at each beat, so that their requests meet.
func (s *SharedCrowd) StartOnBeat() {
	const beat = 250 * time.Millisecond
	for _, caller := range s.Callers {
		s.Clients.Go(func() {
			for s.Running.Err() == nil {
				time.Sleep(time.Until(time.Now().Truncate(beat).Add(beat)))
				caller.Burst()
			}
		})
	}
}

// Stop may be called again.
func (s *SharedCrowd) Stop() {
	s.cancel()
	s.Clients.Wait()
	for _, conn := range s.conns {
		close(conn.calls)
	}
	s.conns = nil
	s.serving.Wait()
}

func (s *SharedCrowd) CheckData(conn *redisconn.Conn) {
	defer conn.Socket.Close()
	for _, workload := range s.workloads {
		workload.check(s.T, conn)
	}
	if s.Tally.Done() < 200 {
		s.T.Errorf("too few calls succeeded to prove anything: %v", s.Tally)
	}
}

// CheckHistories must be called outside of fake time.
func (s *SharedCrowd) CheckHistories(t *testing.T) {
	for _, object := range s.registers.objects.Made() {
		if err := object.Check(registerModel); err != nil {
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

// Burst does up to four steps of random workloads.
func (c *sharedCaller) Burst() {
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
func (c *sharedCaller) atomically(commands ...[]string) ([]redis.Reply, workload.Outcome) {
	if len(commands) == 1 && c.random.IntN(3) > 0 {
		return c.pipeline(commands...)
	}
	id := c.newID()
	step := redisconn.Step{Form: []string{redisconn.SentInMulti, redisconn.SentByCall}[c.random.IntN(2)], Commands: append(commands, []string{"ECHO", id})}
	replies, out := c.pipeline(step.Requests()...)
	if out != workload.Done {
		return nil, out
	}
	results := replies[len(replies)-1].Items
	if len(results) != len(step.Commands) || results[len(commands)].Content() != id {
		c.t.Errorf("%s %q got the replies %q", step.Form, step.Commands, replies)
		return nil, workload.Unknown
	}
	return results[:len(commands)], workload.Done
}
