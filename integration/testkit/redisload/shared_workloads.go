package redisload

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// sharedCounters gives each caller a counter, which it raises by an amount of its own. So a sum names its caller, and tells how many
// additions were applied.
type sharedCounters struct{ byCaller sync.Map }

type ownCounter struct {
	key         string
	amount      int
	least, most int // additions that were seen, and that were not refused
}

func (s *sharedCounters) step(c *sharedCaller) {
	stored, _ := s.byCaller.LoadOrStore(c.who, &ownCounter{key: fmt.Sprint("{counter}", c.who), amount: 1_000_000 + c.who})
	counter := stored.(*ownCounter)
	replies, out := c.pipeline([]string{"INCRBY", counter.key, strconv.Itoa(counter.amount)})
	if out != workload.Refused {
		counter.most++
	}
	if out == workload.Done {
		counter.least++
		counter.observe(c.t, replies[0].Text)
	}
}

func (s *sharedCounters) check(t *testing.T, conn *redisconn.Conn) {
	for _, stored := range s.byCaller.Range {
		counter := stored.(*ownCounter)
		counter.observe(t, conn.Must(t, "INCRBY", counter.key, "0"))
	}
}

func (c *ownCounter) observe(t *testing.T, reply string) {
	sum, ok := redisconn.IntegerIn(reply)
	additions := sum / c.amount
	if !ok || sum%c.amount != 0 || additions < c.least || additions > c.most {
		t.Errorf("%s is %q, want %d to %d times %d", c.key, reply, c.least, c.most, c.amount)
		return
	}
	c.least = additions
}

// sharedBank moves money between accounts of several groups. Every reader must find a total of zero.
type sharedBank struct{}

var readAccounts = []string{"MGET", "account:a", "account:b", "account:c", "account:d"}

func (b sharedBank) step(c *sharedCaller) {
	if c.random.IntN(2) == 0 {
		account := func() string { return readAccounts[1+c.random.IntN(len(readAccounts)-1)] }
		amount := strconv.Itoa(1 + c.random.IntN(1000))
		c.atomically([]string{"DECRBY", account(), amount}, []string{"INCRBY", account(), amount})
		return
	}
	replies, out := c.atomically(readAccounts)
	if out == workload.Done {
		b.audit(c.t, replies[0])
	}
}

func (b sharedBank) check(t *testing.T, conn *redisconn.Conn) {
	b.audit(t, conn.MustReply(t, readAccounts...))
}

func (sharedBank) audit(t *testing.T, balances redis.Reply) {
	total := 0
	for _, text := range redisconn.LeavesOf(balances.Items) {
		balance, _ := strconv.Atoi(text) // 0 for a new account
		total += balance
	}
	if total != 0 || len(balances.Items) != len(readAccounts)-1 {
		t.Errorf("the accounts are %q, want a total of 0", balances)
	}
}

// sharedQueue has callers push jobs, and move them to lists of their own. In the end, each job is in one list: that of the caller that
// was told so.
type sharedQueue struct {
	mu     sync.Mutex
	pushes map[string]workload.Outcome // by job
	claims map[string]string           // by job: the list
	lists  map[string]bool
}

func newSharedQueue() *sharedQueue {
	return &sharedQueue{pushes: map[string]workload.Outcome{}, claims: map[string]string{}, lists: map[string]bool{"waiting": true}}
}

func (q *sharedQueue) step(c *sharedCaller) {
	if c.random.IntN(2) == 0 {
		q.claim(c)
		return
	}
	job := c.newID()
	_, out := c.atomically([]string{"LPUSH", "waiting", job})
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pushes[job] = out
}

func (q *sharedQueue) claim(c *sharedCaller) {
	list := fmt.Sprint("claimed:", c.who)
	command := []string{"RPOPLPUSH", "waiting", list}
	if c.random.IntN(2) == 0 {
		command = []string{"BRPOPLPUSH", "waiting", list, "0.02"}
	}
	replies, out := c.atomically(command)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lists[list] = true
	if out != workload.Done || replies[0].Number() == -1 {
		return
	}
	job := redisconn.LeavesOf(replies)[0]
	if other, claimed := q.claims[job]; claimed {
		c.t.Errorf("job %q was moved to both %s and %s", job, other, list)
	}
	q.claims[job] = list
}

func (q *sharedQueue) check(t *testing.T, conn *redisconn.Conn) {
	found := map[string]string{}
	for list := range q.lists {
		for _, job := range redisconn.LeavesOf(conn.MustReply(t, "LRANGE", list, "0", "-1").Items) {
			if found[job] != "" {
				t.Errorf("job %s is in both %s and %s", job, found[job], list)
			}
			found[job] = list
		}
	}
	for job, out := range q.pushes {
		if out == workload.Done && found[job] == "" {
			t.Errorf("job %s is lost", job)
		}
		if out == workload.Refused && found[job] != "" {
			t.Errorf("job %s was refused, but is in %s", job, found[job])
		}
	}
	for job, list := range q.claims {
		if found[job] != list {
			t.Errorf("job %q is in %q, but was reported as moved to %s", job, found[job], list)
		}
	}
}

// sharedNews writes a key, and publishes its name: in the same transaction or script, or behind the write in a pipeline. A subscriber that
// hears of a key must find it. Nobody may hear of a key whose write was refused.
type sharedNews struct {
	refused sync.Map // keys
	heard   sync.Map // keys
}

func (n *sharedNews) step(c *sharedCaller) {
	key := "article:" + c.newID()
	write := []string{"SET", key, key}
	publish := []string{"PUBLISH", "news", key}
	var out workload.Outcome
	if c.random.IntN(3) == 0 {
		_, out = c.atomically(write, publish)
	} else {
		out = c.writeInFrontOf(write, publish)
	}
	if out == workload.Refused {
		n.refused.Store(key, true)
	}
}

// writeInFrontOf pipelines a write and another command, and returns the outcome of the write. The write is a plain command, a transaction
// or a script, since these take different ways to their commit.
func (c *sharedCaller) writeInFrontOf(write, next []string) workload.Outcome {
	forms := []string{redisconn.SentAlone, redisconn.SentAlone, redisconn.SentInMulti, redisconn.SentByCall}
	step := redisconn.Step{Form: forms[c.random.IntN(len(forms))], Commands: [][]string{write}}
	replies, out := c.pipeline(append(step.Requests(), next)...)
	if len(replies) < step.Replies() {
		return out
	}
	return ReplyOutcome(replies[step.Replies()-1])
}

func (n *sharedNews) check(t *testing.T, _ *redisconn.Conn) {
	messages := 0
	for key := range n.heard.Range {
		messages++
		if _, found := n.refused.Load(key); found {
			t.Errorf("%s was announced, but its write was refused", key)
		}
	}
	if messages == 0 {
		t.Error("no subscriber got a message")
	}
}

// follow is a subscriber. It returns when ctx or one of its connections ends.
func (n *sharedNews) follow(ctx context.Context, t *testing.T, dial func() *redisconn.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	connect := func() *redisconn.Conn {
		conn := dial()
		if conn != nil {
			context.AfterFunc(ctx, func() { conn.Socket.Close() })
		}
		return conn
	}
	subscriber := connect()
	reader := connect()
	if subscriber == nil || reader == nil {
		return
	}
	if _, err := subscriber.Do("SUBSCRIBE", "news"); err != nil {
		return
	}
	heard := map[string]bool{}
	for {
		message, err := subscriber.ReadReply()
		if err != nil || len(message.Items) != 3 {
			return
		}
		key := message.Items[2].Content()
		if heard[key] {
			t.Errorf("%s was announced twice", key)
		}
		heard[key] = true
		n.heard.Store(key, true)
		value, err := reader.Do("GET", key)
		if err != nil {
			return
		}
		if value[0] == '-' {
			continue // stay subscribed: a message behind a refused write would come during this outage
		}
		if value != redisconn.Bulk(key) {
			t.Errorf("%s was announced, but its value is %q", key, value)
		}
	}
}

// sharedJournal runs the scripts of a Journal.
type sharedJournal struct{ journal *Journal }

func (j sharedJournal) step(c *sharedCaller) {
	switch c.random.IntN(4) {
	case 0:
		j.journal.measure(c, "EVAL_RO")
	case 1:
		j.journal.drawTicket(c)
	default:
		j.journal.Add(c, c.newID())
	}
}

func (j sharedJournal) check(_ *testing.T, conn *redisconn.Conn) { j.journal.Check(conn) }
