package pipeline

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file ends a step: it queues the replies that are ready, with their invalidations and deliveries.

// endStep queues the replies up to the first unit that has none.
func (p *Pipeline) endStep() {
	defer p.session.Account.EndRequest()
	p.wave.EndStep()
	p.client.StepEnded()
	p.reviewCalls()
	p.endReadBatch()
	p.running = nil
	tracked := p.tracked
	if tracked == nil {
		p.queueReplies()
		return
	}
	p.tracked = nil
	tracked.CheckHashes(p.readLatest)
	p.replies.withhold() // a library must not get the reply to a write without its invalidation
	p.queueReplies()
	tracked.Finish()
	p.replies.release()
}

func (p *Pipeline) queueReplies() {
	b := p.batch
	step := p.timeStep(b.units[b.next:])
	for b.next < len(b.units) && b.units[b.next].done {
		u := &b.units[b.next]
		isQuiet := u.delivery != nil && b.next == len(b.units)-1 && !p.client.HasInput() // later, the client may have answered already
		p.queueReply(u, &step)
		if isQuiet {
			p.deliveries.NoteQuiet()
		}
		b.next++
		p.releaseOwnMessages(b.pending())
	}
}

func (p *Pipeline) queueReply(u *unit, step *stepTime) {
	if u.dropped {
		p.noteReply(u)
	}
	if u.kind != local {
		p.answerAsFormerMaster(u)
		p.record(u, step.ended, step.of(u))
	}
	p.session.Account.Add(-u.replyCost())
	switch {
	case u.muted:
		_ = u.spooled.Close() // it was only written
	case u.spooled != nil:
		p.replies.addSpooled(u.spooled)
	default:
		p.replies.Add(u.reply)
	}
	u.spooled = nil
	u.reply = nil
	if u.delivery == nil {
		return
	}
	end, open := p.replies.position()
	if open { // otherwise the reply may have been dropped, so the elements must return
		p.deliveries.Add(u.delivery, end)
		p.mayGetReceipt = true
	}
}

func (p *Pipeline) record(u *unit, ended time.Duration, timing stats.Timing) {
	p.count(u, ended-u.Begun, timing.Share)
	if u.refused {
		return
	}
	var queued []command.Request
	if u.transaction != nil {
		queued = u.transaction.Commands
	}
	p.client.Record(&u.Request, queued, u.size+len(u.reply), timing)
	if u.transaction != nil {
		p.endTransaction(u)
	}
}

func (p *Pipeline) count(u *unit, took, share time.Duration) {
	var counts *usage.Counts
	if u.Spec != nil {
		counts = u.Usage
	}
	p.session.Stats.Count(counts, &stats.Outcome{Reads: u.reads, Failure: wire.FailureOf(u.reply), Rejected: u.refused, Took: took, Share: share})
	p.session.Stats.CountScripts(u.scriptCalls)
}

func (p *Pipeline) endTransaction(u *unit) {
	failed := wire.FailureOf(u.reply)
	ran := failed == nil && !wire.IsNull(u.reply)
	if ran {
		for i := range u.transaction.Commands {
			outcome := stats.Outcome{Queued: true}
			if failure, failed := u.transaction.Failures[i]; failed {
				outcome.Failure = failure
			}
			p.session.Stats.Count(u.transaction.Commands[i].Usage, &outcome)
		}
	}
	mayHaveRun := ran || failed != nil && strings.HasPrefix(failed.Error(), "UNKNOWN")
	if mayHaveRun && u.transaction.DB != u.DB { // such a transaction is a barrier
		p.session.Select(u.transaction.DB)
	}
}

// refuse answers a unit that has not run.
func (p *Pipeline) refuse(u *unit, reason wire.Error) {
	u.refused = true
	u.failWith(reason)
	p.noteReply(u)
}

// beginTracking begins a step of a client with CLIENT TRACKING.
func (p *Pipeline) beginTracking(members []*unit) {
	if p.session.Tracking == nil || p.tracked != nil {
		return
	}
	var mayWrite [][]byte
	for _, u := range members {
		for q := range u.commands {
			if !q.Has(command.ReadOnly) {
				mayWrite = append(mayWrite, q.KeyArgs()...)
			}
		}
	}
	p.tracked = p.front.Tracked.Begin(p.session.Tracking, mayWrite)
	for _, u := range members {
		for q := range u.commands {
			p.trackRead(u, q)
		}
	}
}

// WillRead is called before each command of a transaction or script.
func (p *Pipeline) WillRead(q command.Request) {
	u := p.running
	if client := p.session.Tracking; client != nil && u.transaction != nil && u.alone { // it may have run CLIENT CACHING
		u.cached = u.cached || client.Keeps()
	}
	p.trackRead(u, &q)
}

func (p *Pipeline) trackRead(u *unit, q *command.Request) {
	if p.tracked != nil && u.cached && q.Has(command.ReadOnly) && !q.Has(command.Script) {
		p.tracked.WillRead(q.KeyArgs()...)
	}
}

func (p *Pipeline) readLatest(o op.Op) op.Result {
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	opts := p.session.Options
	if opts.Level != op.Available {
		opts.Level = op.Fresh
	}
	return p.Do(ctx, o, opts)
}
