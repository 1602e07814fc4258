package resp

import (
	"maps"
	"sync/atomic"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// A series is operations that go to their group together. This file also has the order of connections with WRITEORDER key:
//
//   - Commands on the same key take effect in their order.
//   - Commands on different keys may take effect in any order, unless one was sent after the answer to the other.
//
// Reads are then answered at once from this node's memory if possible, and all groups work at the same time. The next command on a key
// joins the key's series. If that has left, the command waits for it.

// seriesBytes is how many bytes of arguments a series has at most, unless the last one is large.
const seriesBytes = 64 << 10

// series is operations on keys of one group that are sent together. It is the op.Replier for them.
type series struct {
	conn   *conn
	group  uint64
	opts   caller.Options
	ops    []op.Op   // those without an answer
	places []*answer // for their answers
	size   int       // bytes of the arguments
	singly bool      // send the operations one by one
	left   bool      // it is sent, so nothing can join. Used only by the reader
	over   atomic.Bool
	ticket *ticket // released with the last answer

	// Memory for the first operation. Most series have only one.
	firstOp    [1]op.Op
	firstPlace [1]*answer
	first      answer
	spare      []answer // for the next ones, see grow
}

// underWay are the series of a connection that may have no answers yet. Only the reader uses them.
type underWay struct {
	open  []*series // not sent yet; at most one per group
	byKey map[op.Mark]*series
	most  int // size of byKey at which it is swept
}

// of returns the series of a key, or nil if no command on the key is under way.
func (u *underWay) of(key op.Mark) *series {
	if s := u.byKey[key]; s != nil && !s.over.Load() {
		return s
	}
	return nil
}

func (u *underWay) add(key op.Mark, s *series) {
	if len(u.byKey) >= u.most {
		maps.DeleteFunc(u.byKey, func(_ op.Mark, s *series) bool { return s.over.Load() })
		u.most = 2*len(u.byKey) + 16
	}
	if u.byKey == nil {
		u.byKey = map[op.Mark]*series{}
	}
	u.byKey[key] = s
}

// begin starts an operation on one key, or adds it to a series.
func (c *conn) begin(it *item) {
	slot := op.SlotOf(it.Key())
	key := op.MarkOf(slot, it.Key())
	s := c.underWay.of(key)
	if s != nil && s.left {
		c.leave()
		if !c.out.waitUntil(s.over.Load) {
			return
		}
		s = nil
	}
	alone := it.reads && s == nil
	switch {
	case alone:
		s = c.newSeries(0)
	case s == nil:
		s = c.seriesOf(c.server.cfg.Cluster.Map().GroupOf(slot))
	}
	s.add(it)
	if alone {
		s.leave()
	}
	if s.over.Load() {
		return
	}
	c.underWay.add(key, s)
	switch {
	case alone && (c.session.Level == op.Session || c.readsInOrder(slot)):
		// Another replica may answer, and show more than this node's. So the next read must know what
		// this one has seen.
		c.leave()
		c.out.waitUntil(s.over.Load)
	case !alone && (s.size >= seriesBytes || len(s.ops) >= c.mostInSeries() || it.Has(command.Searches)):
		c.leave()
	}
}

// readsInOrder reports whether later reads must wait for one of a slot. Where each read takes a round trip, they run at the same time.
func (c *conn) readsInOrder(slot uint16) bool {
	cfg := &c.server.cfg
	return !c.orderByKey && cfg.Cluster.Served(c.session.Level) == op.Fresh && cfg.Replicas.Applied(cfg.Cluster.Map().GroupOf(slot)) > 0
}

// grow allocates the memory for n operations at once. The series must be empty.
func (s *series) grow(n int) {
	if n > 1 {
		s.ops, s.places, s.spare = make([]op.Op, 0, n), make([]*answer, 0, n), make([]answer, n-1)
	}
}

// add appends the operation of a command, and reserves the place of its answer.
func (s *series) add(it *item) {
	place := &s.first
	switch {
	case len(s.ops) == 0:
	case len(s.spare) > 0:
		place, s.spare = &s.spare[0], s.spare[1:]
	default:
		place = new(answer)
	}
	s.conn.reserve(place, it)
	s.ops, s.places, s.size = append(s.ops, it.op), append(s.places, place), s.size+it.size
}

// reserve makes place that of the next answer.
func (c *conn) reserve(place *answer, it *item) {
	place.query, place.render, place.from, place.reads, place.size = it.Request, it.render, c, it.reads, it.size
	if c.tracking != nil {
		place.attend(c.tracking, it.Key())
	}
	c.out.later(place)
}

// mostInSeries returns how many operations a series may have.
func (c *conn) mostInSeries() int {
	if c.server.cfg.Cluster.Map().FeatureLevel < op.SeriesAndSplices {
		return 1
	}
	return op.MaxKeys
}

func (c *conn) newSeries(group uint64) *series {
	s := &series{conn: c, group: group}
	s.ops, s.places = s.firstOp[:0], s.firstPlace[:0]
	return s
}

// seriesOf returns the open series of a group.
func (c *conn) seriesOf(group uint64) *series {
	for _, s := range c.underWay.open {
		if s.group == group {
			return s
		}
	}
	s := c.newSeries(group)
	c.underWay.open = append(c.underWay.open, s)
	return s
}

// leave sends all open series, and executes the open batch.
func (c *conn) leave() {
	c.runBatch()
	for i, s := range c.underWay.open {
		c.underWay.open[i] = nil
		s.admitAndLeave()
	}
	c.underWay.open = c.underWay.open[:0]
}

// admitAndLeave sends a series that belongs to no batch.
func (s *series) admitAndLeave() {
	var err *op.Error
	if s.ticket, err = s.conn.server.writes.admit(s.conn.ctx, len(s.ops)+s.size/bytesPerWeight); err != nil {
		s.Reply(op.Fail(err))
		return
	}
	s.leave()
}

func (s *series) leave() {
	s.left, s.opts = true, s.conn.session
	s.send()
}

// send sends the operations without an answer, or the first of them.
func (s *series) send() {
	o := s.ops[0]
	if len(s.ops) > 1 && !s.singly {
		o = op.Series{Ops: s.ops}
	}
	s.conn.server.cfg.Cluster.Start(o, s.opts, s)
}

// Reply gives the commands their answers. If some have none yet, it sends their operations again.
func (s *series) Reply(res op.Result) {
	s.conn.out.cork()
	single := len(s.ops) == 1 || s.singly
	large := false // the first command without an answer needs the executor
	switch {
	case single && s.conn.needsExecutor(&res):
		large = true
	case single:
		s.answer(1, func(int) op.Result { return res })
	case res.Err.Is(op.ErrRefused):
		s.singly = true // nothing happened, perhaps because of one of them
	case res.Err != nil:
		s.answer(len(s.ops), func(int) op.Result { return res })
	case len(res.Results) == 0 || len(res.Results) > len(s.ops):
		s.answer(len(s.ops), func(int) op.Result { return op.Fail(op.UnknownOutcome("there are %d answers", len(res.Results))) })
	default:
		done := len(res.Results)
		large = s.conn.needsExecutor(&res.Results[done-1])
		if large {
			done--
		}
		s.answer(done, func(i int) op.Result {
			res.Results[i].Index = res.Index
			if len(res.Results[i].Detail) == 0 { // else it is the answer to a command on elements
				res.Results[i].Detail = res.Detail // where the time of all of them went
			}
			return res.Results[i]
		})
	}
	if large {
		s.conn.out.uncork()
		go s.answerLarge()
		return
	}
	s.proceed()
}

// proceed uncorks the answers. It sends the remaining operations, or ends the series.
func (s *series) proceed() {
	if len(s.ops) > 0 {
		s.conn.out.uncork()
		s.send()
		return
	}
	s.ops, s.places = nil, nil
	s.ticket.release()
	s.over.Store(true)
	s.conn.out.uncork()
}

// answer answers the first n commands.
func (s *series) answer(n int, result func(i int) op.Result) {
	for i, place := range s.places[:n] {
		res := result(i)
		if place.tracking != nil {
			place.saw = sightOf(s.ops[i].(op.Keyful), res.Index, &res)
			place.changed = mayHaveChanged(&res, res.Version)
			if place.saw.Hash && s.group != 0 { // as part of a write, it does not say when fields end
				place.saw.Index = 0
			}
		}
		place.Reply(res)
	}
	s.ops, s.places = s.ops[n:], s.places[n:]
}
