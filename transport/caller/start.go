package caller

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
)

// Start executes an operation as Do does, and passes the result to reply. It does not block. Only
// callers within a node may use it.
//
// Most operations need one attempt. Start makes it at once, without a goroutine. Reply then gets
// the node's own answer and must not keep its memory. If another node leads, a write goes there
// in a bundle. Further attempts run on a goroutine.
//
// If reply is an op.Reserver, this node's replica asks it for the memory of a read's answer, but never after the result.
func (c *Caller) Start(o op.Op, opts Options, reply op.Replier) {
	if err := c.forbids(o, &opts); err != nil {
		reply.Reply(op.Fail(err))
		return
	}
	if op.Has(o, op.ReadOnly) {
		c.startRead(o, opts, reply)
		return
	}
	a := c.call(o, opts)
	a.begin(reply)
	a.origin = origin.OfReplier(reply)
	if !a.ready() {
		a.continueAsync(op.Unavailable("too many requests are in progress; the limit is %d", maxStarted), (*call).attempt)
		return
	}
	a.node = a.walk.next(a.group)
	if verdict := a.verdictFor(c.inside.here); verdict.Refuses() {
		a.finish(op.Fail(verdict.Err()))
		return
	}
	a.complete()
	c.inside.Answer(a.takeRequest(), a)
}

// begin sets reply as the receiver of the result. The time limit starts now.
func (a *call) begin(reply op.Replier) {
	a.reply, a.now = reply, time.Now()
	a.end = a.now.Add(a.caller.cfg.RequestTimeout)
}

// ready is prepare without waiting. It returns false if the call would have to wait.
func (a *call) ready() bool {
	if a.route() != nil {
		return false
	}
	if !a.numbered {
		return true
	}
	n, ok := a.group.sessions.try()
	if ok {
		a.use(n)
	}
	return ok
}

// Reply gets the answer to an attempt that needs no goroutine.
func (a *call) Reply(res op.Result) {
	if res.Err != nil && a.made > 1 && res.Err.Node == a.node.name() {
		a.bundleLost(res.Err)
		return
	}
	a.note(res.Err, nil)
	if a.judge(&res, nil) == op.AskNobody {
		a.accept(&res, nil)
		a.finish(res)
		return
	}
	if a.made == 1 && a.numbered && res.Err.Next() == op.AskElsewhere && a.bundle(res.Err.Node) {
		return
	}
	refusal, index := *res.Err, res.Index // the node owns the memory of the error
	a.continueAsync(&refusal, func(a *call, ctx context.Context, res *op.Result) bool {
		*res = op.Result{Err: &refusal, Index: index}
		return a.take(ctx, res, nil)
	})
}

// bundle makes the second attempt, at the node that this one has named. It returns false if it has sent nothing. Otherwise the
// call belongs to Reply.
func (a *call) bundle(leader string) bool {
	first, named := a.node, a.table.nodes[leader]
	if a.req.Raw == nil || named == nil || named == first || a.verdictFor(named) != origin.Proceed {
		return false
	}
	a.node, a.made = named, 2
	if a.caller.inside.Bundle(leader, a.group.id, a.req, a) {
		return true
	}
	a.node, a.made = first, 1
	return false
}

// bundleLost repeats a write whose bundle got no answer.
func (a *call) bundleLost(why *op.Error) {
	var broken error = why
	if errors.Is(why, context.DeadlineExceeded) {
		broken = a.noAnswer(why)
	}
	a.note(nil, broken)
	a.continueAsync(failure(broken), func(a *call, ctx context.Context, res *op.Result) bool { return a.take(ctx, res, broken) })
}

// continueAsync runs the rest of the call on a goroutine, which starts with begin. If there are too
// many such goroutines, or if the caller is closed, refusal is the answer.
func (a *call) continueAsync(refusal *op.Error, begin func(*call, context.Context, *op.Result) (over bool)) {
	started := a.caller.inside.started.Start(func() {
		ctx, cancel := context.WithDeadline(origin.With(a.caller.ctx, a.origin), a.end)
		defer cancel()
		var res op.Result
		for over := begin(a, ctx, &res); !over; {
			over = a.attempt(ctx, &res)
		}
		a.finish(res)
	})
	if !started {
		a.finish(op.Fail(a.outcome(refusal)))
	}
}

// finish passes the result of a started call to its receiver.
func (a *call) finish(res op.Result) {
	reply := a.reply
	a.returnNumber()
	a.free()
	reply.Reply(res)
}

// firstRead is the first attempt at a read. It is simpler than a call, because a call would cost as
// much as the read itself.
type firstRead struct {
	caller *Caller
	op     op.Op
	opts   Options
	group  uint64
	seen   uint64 // the log index that the answer must show, 0 for any
	reply  op.Replier
}

func (c *Caller) startRead(o op.Op, opts Options, reply op.Replier) {
	t := c.newest()
	g, together := t.groupOf(o)
	if !together {
		reply.Reply(op.Fail(errSeveralGroups()))
		return
	}
	if opts.Level == op.Available && mayFallBack(o) {
		(&availableRead{caller: c, op: o, opts: opts, group: g.id, reply: reply}).start()
		return
	}
	r, ok := c.spareReads.Get().(*firstRead)
	if !ok {
		r = new(firstRead)
	}
	req := op.Request{Epoch: t.cluster.Epoch, Op: o}
	*r = firstRead{c, o, opts, g.id, c.atLevel(&req, opts, g), reply}
	c.inside.Answer(req, r)
}

// Reserve lets the replica ask the receiver for memory.
func (r *firstRead) Reserve(bytes int) bool { return reserveAt(r.reply, bytes) }

// reserveAt asks a receiver for the memory of an answer, if it counts that. reply may be nil.
func reserveAt(reply op.Replier, bytes int) bool {
	reader, counts := reply.(op.Reserver)
	return !counts || reader.Reserve(bytes)
}

// Reply gets the answer. If the read must be repeated, it begins a call.
func (r *firstRead) Reply(res op.Result) {
	first := *r
	*r = firstRead{}
	first.caller.spareReads.Put(r)
	if res.Err != nil && res.Err.Next() != op.AskNobody {
		refusal := *res.Err // the node owns the memory of the error
		a := first.caller.call(first.op, first.opts)
		a.begin(first.reply)
		a.continueAsync(&refusal, (*call).attempt)
		return
	}
	switch {
	case res.Err == nil && res.Index < first.seen:
		res = op.Fail(op.BeyondLog(first.group, first.seen, res.Index))
	case first.opts.Seen != nil:
		first.opts.Seen.Note(first.group, res.Index)
	}
	first.reply.Reply(res)
}
