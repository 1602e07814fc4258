package transport

import (
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// answersPerBlock is how many answers are allocated together. They are never reused. So if a
// handler answers twice, it cannot answer another request.
const answersPerBlock = 64

// answer is the op.Replier of one request.
type answer struct {
	conn  *serverConn
	id    uint32
	code  op.Code       // 0 if the request could not be decoded
	size  int           // memory of the request, in bytes
	begun time.Duration // when the request was read, as time since the server's start; 0 if it is not measured
	op    op.Op         // for the log of requests, until the answer is given; nil: it is never slow
	read  directRead    // see postponeLocked
	given bool          // guarded by conn.mu
	waits bool          // also; see park
	// spreads means that clients should spread their reads of this key.
	spreads bool
}

func (a *answer) Reply(res op.Result) {
	if a.op != nil && a.conn.cfg.Held.Stalled() {
		res = a.conn.cfg.Held.Screen(a.op, res)
	}
	if a.spreads {
		clusterop.MarkSpread(&res)
	}
	a.conn.reply(a, &res)
}

// Reserve lets a replica ask before it loads the values of a read.
func (a *answer) Reserve(bytes int) bool {
	_, repeatable := a.op.(op.Read)
	reserved := !repeatable || a.read.waited || a.read.lacks == 0 && a.conn.account.TryReserve(answerCopies*bytes)
	if !reserved {
		a.read.lacks = int32(bytes)
	}
	return reserved
}

// Check lets the coordinator of a transaction ask its origin.
func (a *answer) Check(attempt origin.Attempt) origin.Verdict { return a.conn.origin.Check(attempt) }

// Left reports whether the connection has ended.
func (a *answer) Left() bool {
	a.conn.mu.Lock()
	defer a.conn.mu.Unlock()
	return a.conn.sealed
}

// answer returns the replier for a request that admit has counted.
func (c *serverConn) answer(f frame, code op.Code) *answer {
	if len(c.answers) == 0 {
		c.answers = make([]answer, answersPerBlock)
	}
	a := &c.answers[0]
	c.answers = c.answers[1:]
	*a = answer{conn: c, id: f.id, code: code, size: len(f.body), begun: c.measure()}
	return a
}

// note adds a request to the node's log if it took long. took is 0 if it was not measured. Then only
// writes can be slow: for them, the stages tell.
func (a *answer) note(took time.Duration, res *op.Result) {
	asked := a.op
	a.op = nil
	if asked == nil || a.waits || took == 0 && len(res.Detail) == 0 {
		return
	}
	var stages clusterop.Stages
	if _, writes := asked.(op.Write); writes {
		stages = clusterop.StagesOf(res)
	}
	if took = max(took, micros(stages.Total())); a.conn.cfg.Requests.Wants(took) {
		keys := op.XXHash.Keys(asked)
		a.conn.cfg.Requests.Add(reqlog.Request{
			Front: "native", Words: reqlog.Shorten(a.code.String(), keys...), Client: a.conn.conn.RemoteAddr().String(), Took: took, Log: micros(stages.Log), Apply: micros(stages.Apply),
			Keys: reqlog.FirstKeys(keys...),
		})
	}
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// measure returns the time since the server's start for one of usage.Measured requests, and 0 for the others.
func (c *serverConn) measure() time.Duration {
	if c.requests++; c.requests%usage.Measured != 0 {
		return 0
	}
	return time.Since(c.server.started)
}

// reply adds an answer to what the writer takes next.
func (c *serverConn) reply(a *answer, res *op.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a.given {
		c.log.Error("a request was answered twice; the second answer is dropped", "operation", a.code)
		return
	}
	size := max(res.Payload(), int(a.read.lacks))
	postponed := size > budget.Allowance && c.postponeLocked(a, size)
	if postponed {
		return
	}
	a.given = true
	c.server.count(a, res)
	c.unanswered--
	if a.waits {
		c.waits--
	}
	c.hold(-a.size)
	if c.gaveUp || c.sealed {
		c.dropped = true
	} else {
		c.appendReply(a, res)
		if size > budget.Allowance {
			c.account.EndRequest()
		}
		if !c.busy {
			c.writer.Signal()
		}
	}
	c.wakeReader()
	c.closeAccount()
}

// appendReply encodes res, or what takes its place if it breaks a bound.
func (c *serverConn) appendReply(a *answer, res *op.Result) {
	if limit := unsentFactor * c.cfg.MaxUnsent; c.out.Size() > limit {
		short := op.Fail(unansweredError(a.code, "more than %d bytes of replies wait for the client to read them", limit))
		res = &short
	}
	out := c.out.Borrow(len(res.Value))
	start := len(out)
	out = appendResult(out, kindResponse, a.id, res)
	if size := len(out) - start - headerSize; size > op.MaxMessage {
		tooLong := op.Invalid("result", "has %d bytes; the limit is %d", size, op.MaxMessage)
		if changes(a.code) {
			tooLong.Kind = op.KindUnknown
		}
		out = appendResult(out[:start], kindResponse, a.id, &op.Result{Err: tooLong})
	}
	c.out.Return(out)
}
