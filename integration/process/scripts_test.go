package process

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const (
	countBothScript = `
		redis.call("hset", KEYS[1], "n", (redis.call("hget", KEYS[1], "n") or 0) + 1)
		return redis.call("zadd", KEYS[2], (redis.call("zscore", KEYS[2], "n") or 0) + 1, "n")`
	readTwiceScript = `
		local first = redis.call(ARGV[1], KEYS[1], "n")
		if first ~= redis.call(ARGV[1], KEYS[1], "n") then return "two values" end
		return first`
)

// countedElement is the element n of a hash or a sorted set, which many connections count up.
type countedElement struct {
	key, get    string
	least, most atomic.Int64 // increments that were acknowledged, and that were not refused
}

// countedPair is a hash and a sorted set. Transactions count both up.
type countedPair struct {
	t                 *testing.T
	hash, zset        countedElement
	reads, unanswered atomic.Int64
}

// TestOrderHoldsForScripts: scripts and transactions that read and then write lose no increment, and double none.
func TestOrderHoldsForScripts(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	underFewFaults(c, scripts(c, "{one}h", "{one}z", 2), scripts(c, "a", "b", 2)) // the slots of a and b are in different groups
}

// scripts has so many callers at each node.
func scripts(c *livecluster.Cluster, hash, zset string, callers int) feature {
	p := &countedPair{t: c.T, hash: countedElement{key: hash, get: "HGET"}, zset: countedElement{key: zset, get: "ZSCORE"}}
	return feature{activities: atEachNode(c, callers, p.step), healed: func() {
		c.T.Logf("scripts on %s: %d to %d increments; %d reads, %d without an answer", hash, p.hash.least.Load(), p.hash.most.Load(), p.reads.Load(), p.unanswered.Load())
		counted, read := p.hash.least.Load(), p.reads.Load()
		suite.Eventually(c.T, "the keys are counted and read again", func() error { // a dead coordinator locks them for some seconds
			if p.hash.least.Load() == counted || p.reads.Load() == read {
				return errors.New("not " + hash)
			}
			return nil
		})
	}}
}

// step counts up in one of several ways, and checks both elements.
func (p *countedPair) step(ctx context.Context, conn *bufio.ReadWriter) error {
	s, h, z := &conversation{conn: conn}, &p.hash, &p.zset
	switch rand.IntN(5) {
	case 0:
		s.count([]string{"HINCRBY", h.key, "n", "1"}, h)
	case 1:
		s.count([]string{"ZINCRBY", z.key, "1", "n"}, z)
	case 2:
		watched := s.ask("WATCH", h.key, z.key)
		field, score := p.read(s, h), p.read(s, z)
		if watched != "+OK" || field < 0 || score < 0 {
			s.must("+OK", "UNWATCH")
			break
		}
		s.must("+OK", "MULTI")
		s.must("+QUEUED", "HSET", h.key, "n", strconv.FormatInt(field+1, 10))
		s.must("+QUEUED", "ZADD", z.key, strconv.FormatInt(score+1, 10), "n")
		s.count([]string{"EXEC"}, h, z)
	default:
		s.count([]string{"EVAL", countBothScript, "2", h.key, z.key}, h, z)
	}
	p.read(s, h)
	p.read(s, z)
	return cmp.Or(s.err, suite.Sleep(ctx, rand.N(10*time.Millisecond)))
}

// read returns the value of e after checking it, or -1.
func (p *countedPair) read(s *conversation, e *countedElement) int64 {
	least := e.least.Load()
	answer := s.ask("EVAL_RO", readTwiceScript, "1", e.key, e.get)
	if s.err != nil || strings.HasPrefix(answer, "-") {
		p.unanswered.Add(1)
		return -1
	}
	p.reads.Add(1)
	value, err := strconv.ParseInt(cmp.Or(answer, "0"), 10, 64)
	if most := e.most.Load(); err != nil || value < least || value > most {
		p.t.Errorf("%s has %q, want %d to %d", e.key, answer, least, most)
	}
	return value
}

// conversation sends commands one by one, until the first error.
type conversation struct {
	conn *bufio.ReadWriter
	err  error
}

// count sends a command that counts elements up, and notes its outcome.
func (s *conversation) count(command []string, elements ...*countedElement) {
	if s.err != nil {
		return
	}
	for _, e := range elements {
		e.most.Add(1)
	}
	answer := s.ask(command...)
	for _, e := range elements {
		switch {
		case s.err != nil || strings.HasPrefix(answer, "-UNKNOWN"):
		case answer == "" || answer[0] == '-':
			e.most.Add(-1)
		default:
			e.least.Add(1)
		}
	}
}

// must ends the conversation unless a command gets this answer.
func (s *conversation) must(want string, command ...string) {
	if got := s.ask(command...); got != want {
		s.err = errors.New(got)
	}
}

// ask returns the text of a string, "" for nil, and the first line of other answers.
func (s *conversation) ask(command ...string) string {
	var reply redis.Reply
	if s.err == nil {
		s.err = send(s.conn, redis.Command(command...))
	}
	if s.err == nil {
		reply, s.err = redis.Read(s.conn.Reader)
	}
	switch {
	case s.err != nil || reply.IsNil():
		return ""
	case reply.Text[0] == '$':
		return reply.Content()
	}
	return reply.Line()
}
