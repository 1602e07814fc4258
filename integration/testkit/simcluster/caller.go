package simcluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// Service is where callers find the nodes of a simulation, while those come and go.
type Service struct {
	ids     []string
	serving map[string]*atomic.Pointer[shard.Node]
	cluster placement.Map
	Tally   *workload.Tally
	Faults  workload.Violations
}

// ask sends one node a request.
func (s *Service) ask(id string, req op.Request) op.Result {
	return s.askBy(serveOrLookUp, id, req)
}

// askBy is ask by one of the ways into a node.
func (s *Service) askBy(serve func(*shard.Node, op.Request, op.Replier), id string, req op.Request) op.Result {
	node := s.serving[id].Load()
	if node == nil {
		return op.Fail(op.Unavailable("%s is down", id))
	}
	reply := make(ReplyChan, 1)
	req.Raw = op.AppendCommand(nil, req.Command())
	serve(node, req, reply)
	select {
	case res := <-reply:
		return res
	case <-time.After(AnswerTimeout):
		s.Faults.Report("%s has not answered %s within %v", id, workload.DescribeOp(req.Op), AnswerTimeout)
		return op.Fail(op.UnknownOutcome("no answer"))
	}
}

// serveOrLookUp asks a node as the connection of a client does.
func serveOrLookUp(node *shard.Node, req op.Request, reply op.Replier) {
	l, ok := node.Map().Hash.DecodeLookup(req.AppendTo(nil))
	answered := ok && lookUp(node, []op.Lookup{l}, reply)
	if !answered {
		node.Front().Serve(req, reply)
	}
}

// lookUp answers one lookup from the node's memory, if that is possible.
func lookUp(node *shard.Node, one []op.Lookup, reply op.Replier) (answered bool) {
	return node.Front().LookUp(one, func(_ int, res *op.Result) bool {
		reply.Reply(*res)
		return true
	}) == 1
}

// readAsRedisDoes gets the latest as the front for Redis clients does.
func readAsRedisDoes(node *shard.Node, req op.Request, reply op.Replier) {
	if get, ok := req.Op.(op.Get); ok {
		asked := []op.Lookup{{Key: get.Key, Slot: node.Map().Hash.SlotOf(get.Key)}}
		answered := node.Front().Refresh(context.Background(), asked) && lookUp(node, asked, reply)
		if answered {
			return
		}
	}
	node.Front().Answer(req, reply)
}

const (
	simSessionTTL  = 20_000 // ms: jumps of clocks end some
	simCallTimeout = 6 * time.Second
	simReadTries   = 4
	AnswerTimeout  = time.Minute // every request is answered long before
)

// Caller is a client in a simulation. It is a bad one: it asks nodes that do not
// lead, loses answers, and sends commands twice, at once and long after.
type Caller struct {
	service  *Service
	random   *rand.Rand
	leaders  map[uint64]string // by group: the node that was named last
	sessions map[uint64]*simSession
	seen     map[uint64]uint64 // by group: the newest index
}

// simSession is a session of which every write is answered before the next.
type simSession struct {
	id, sequence uint64
	last         op.Request // and its answer, to be asked for once more
	answer       op.Result
}

func (s *Service) Caller(random *rand.Rand) *Caller {
	return &Caller{s, random, map[uint64]string{}, map[uint64]*simSession{}, map[uint64]uint64{}}
}

func (c *Caller) Do(o op.Op, level client.Level) (op.Result, workload.Outcome) {
	group := c.service.cluster.GroupOf(c.service.cluster.Hash.SlotAt(o.(op.Routed), 0))
	var res op.Result
	var out workload.Outcome
	switch txn, ok := o.(txnop.Txn); {
	case op.SpecOf(o.Code()).Class == op.ClassRead:
		res, out = c.read(group, o, level)
	case ok && c.spans(txn):
		res, out = c.txn(txn)
	case c.random.IntN(3) == 0:
		res, out = c.writeOnce(group, op.Request{Op: o})
	default:
		res, out = c.writeInSession(group, o)
	}
	c.service.Tally.Operation(out)
	if out == workload.Done {
		c.seen[group] = max(c.seen[group], res.Index)
	}
	return res, out
}

func (c *Caller) Brief() bool { return false }

func (c *Caller) Token() any { return maps.Clone(c.seen) }

func (c *Caller) Adopt(token any) bool {
	for group, index := range token.(map[uint64]uint64) {
		c.seen[group] = max(c.seen[group], index)
	}
	return true
}

// node returns one to ask: mostly the one that is said to lead.
func (c *Caller) node(group uint64) string {
	if leader := c.leaders[group]; leader != "" && c.random.IntN(3) > 0 {
		return leader
	}
	return c.service.ids[c.random.IntN(len(c.service.ids))]
}

// ask sends a request and notes who leads.
func (c *Caller) ask(group uint64, req op.Request) op.Result {
	id := c.node(group)
	res := c.service.ask(id, req)
	switch {
	case res.Err == nil && op.SpecOf(req.Op.Code()).Class == op.ClassWrite:
		c.leaders[group] = id
	case res.Err != nil:
		c.leaders[group] = res.Err.Node
	}
	return res
}

func (c *Caller) read(group uint64, o op.Op, level client.Level) (op.Result, workload.Outcome) {
	req := op.Request{Op: o}
	switch level {
	case client.Local:
	case client.Session:
		req.Level, req.Bound = op.Session, c.seen[group]
	case client.Linearizable:
		req.Level = op.Linearizable
	case client.Fresh:
		req.Level = op.Fresh
	default:
		req.Level, req.Bound = op.Bounded, uint64(level) // ms
	}
	for range simReadTries {
		anywhere := c.service.ids[c.random.IntN(len(c.service.ids))]
		if level == client.Fresh {
			if res := c.service.ask(anywhere, req); res.Err == nil {
				return res, workload.Done
			}
		} else if level == client.Linearizable && c.random.IntN(2) == 0 {
			if res := c.service.askBy(readAsRedisDoes, anywhere, req); res.Err == nil {
				return res, workload.Done
			}
		} else if res := c.ask(group, req); res.Err == nil {
			return res, workload.Done
		}
		c.pause()
	}
	return op.Result{}, workload.Refused
}

// writeOnce is a write that is never repeated once it may have happened.
func (c *Caller) writeOnce(group uint64, req op.Request) (op.Result, workload.Outcome) {
	req.Level = op.Fresh // so a node may answer it if it changes nothing
	for range simReadTries {
		res := c.ask(group, req)
		switch {
		case res.Err == nil:
			return res, workload.Done
		case errors.Is(res.Err, op.ErrUnknownOutcome):
			return res, workload.Unknown
		case !errors.Is(res.Err, op.ErrUnavailable):
			return res, workload.Refused
		}
		c.pause()
	}
	return op.Result{}, workload.Refused
}

// writeInSession repeats a write, with the same numbers, until its answer is there.
func (c *Caller) writeInSession(group uint64, o op.Op) (op.Result, workload.Outcome) {
	s := c.session(group, o)
	if s == nil {
		return op.Result{}, workload.Refused
	}
	s.sequence++
	req := op.Request{Session: s.id, Sequence: s.sequence, Acknowledged: s.sequence, Op: o}
	if c.random.IntN(3) == 0 && s.last.Op != nil {
		req.Acknowledged-- // the one before can be asked for again
	}
	c.repeatLast(group, s)
	res, out := c.repeat(group, req)
	if out == workload.Done {
		s.last, s.answer = req, res
	} else {
		delete(c.sessions, group)
	}
	return res, out
}

// repeat sends a request until it is answered. Answers get lost, and it is sent by two
// ways at once.
func (c *Caller) repeat(group uint64, req op.Request) (op.Result, workload.Outcome) {
	doubt := false
	for end := time.Now().Add(simCallTimeout); ; c.pause() {
		res := c.askTwice(group, req)
		lost := res.Err == nil && c.random.IntN(10) == 0
		switch {
		case lost:
			c.service.Tally.Fault("lost reply")
			doubt = true
		case res.Err == nil:
			return res, workload.Done
		case errors.Is(res.Err, op.ErrUnknownOutcome):
			doubt = true
		case errors.Is(res.Err, op.ErrUnavailable):
		case doubt && (errors.Is(res.Err, op.ErrSessionEnded) || res.OfThisTry()): // a split may have parted its keys
			return res, workload.Unknown
		default:
			return res, workload.Refused
		}
		if time.Now().After(end) {
			if doubt {
				return res, workload.Unknown
			}
			return res, workload.Refused
		}
	}
}

// spans reports whether a transaction's keys belong to several groups.
func (c *Caller) spans(o txnop.Txn) bool {
	for i := range o.NumSlots() {
		if c.service.cluster.GroupOf(c.service.cluster.Hash.SlotAt(o, i)) != c.service.cluster.GroupOf(c.service.cluster.Hash.SlotAt(o, 0)) {
			return true
		}
	}
	return false
}

// txn does a transaction over several groups. When its answer is lost, its id tells
// what became of it, but not the results.
func (c *Caller) txn(o txnop.Txn) (op.Result, workload.Outcome) {
	o.ID = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, c.random.Uint64()), c.random.Uint64())
	group := c.service.cluster.GroupOf(txnop.Home(testhash.Hash(), o))
	res := c.service.ask(c.node(group), op.Request{Op: o})
	switch {
	case res.Err == nil && c.random.IntN(10) == 0:
		c.service.Tally.Fault("lost reply")
	case res.Err == nil:
		return res, workload.Done
	case !errors.Is(res.Err, op.ErrUnknownOutcome):
		c.pause()
		return res, workload.Refused
	}
	for end := time.Now().Add(simCallTimeout); time.Now().Before(end); c.pause() {
		became, out := c.read(group, txnop.GetTxn{ID: o.ID, Home: txnop.Home(testhash.Hash(), o)}, client.Linearizable)
		switch {
		case out == workload.Done && became.Number == int64(op.Committed):
			return op.Result{}, workload.Done
		case out == workload.Done && became.Number == int64(op.Aborted):
			return op.Result{}, workload.Refused
		}
	}
	return op.Result{}, workload.Unknown
}

// askTwice sometimes sends a request by two ways at once. Two answers must be the same.
func (c *Caller) askTwice(group uint64, req op.Request) op.Result {
	if c.random.IntN(8) > 0 {
		return c.ask(group, req)
	}
	c.service.Tally.Fault("duplicate")
	other := make(chan op.Result, 1)
	by := c.node(group)
	go func() { other <- c.service.ask(by, req) }()
	res, twin := c.ask(group, req), <-other
	if res.Err == nil && twin.Err == nil {
		c.compare(req, res, twin)
	}
	switch {
	case res.Err == nil || twin.Err != nil && errors.Is(res.Err, op.ErrUnknownOutcome):
		return res
	case twin.Err == nil || errors.Is(twin.Err, op.ErrUnknownOutcome):
		return twin
	}
	return res
}

// repeatLast sometimes asks once more for the answer before this write.
func (c *Caller) repeatLast(group uint64, s *simSession) {
	if s.last.Op == nil || c.random.IntN(10) > 0 {
		return
	}
	c.service.Tally.Fault("late repeat")
	if res := c.ask(group, s.last); res.Err == nil {
		c.compare(s.last, s.answer, res)
	}
}

// compare reports two answers to one command that differ in more than the index that
// they show, and the time that they took.
func (c *Caller) compare(req op.Request, a, b op.Result) {
	a.Index, b.Index = 0, 0
	for _, res := range []*op.Result{&a, &b} {
		if clusterop.StagesOf(res) != (clusterop.Stages{}) {
			res.Detail = nil
		}
	}
	if !bytes.Equal(a.AppendTo(nil), b.AppendTo(nil)) {
		c.service.Faults.Report("write %d of session %d, %s, was answered with %s and with %s",
			req.Sequence, req.Session, workload.DescribeOp(req.Op), workload.DescribeResult(a), workload.DescribeResult(b))
	}
}

// session returns the session with a group, or nil if none can be opened now.
func (c *Caller) session(group uint64, o op.Op) *simSession {
	if s := c.sessions[group]; s != nil {
		return s
	}
	res, out := c.writeOnce(group, op.Request{Op: op.OpenSession{OnSlot: c.service.cluster.Hash.SlotAt(o.(op.Routed), 0), TTL: simSessionTTL}})
	if out != workload.Done {
		return nil
	}
	c.sessions[group] = &simSession{id: uint64(res.Number)}
	return c.sessions[group]
}

func (c *Caller) pause() { time.Sleep(time.Duration(c.random.IntN(100)) * time.Millisecond) }
