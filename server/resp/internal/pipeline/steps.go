package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file runs a batch, step by step. Flush takes any step, and waits. TryFlush takes the same steps as far as none of them blocks.

// Progress says how far TryFlush has come.
type Progress uint8

const (
	// Ready means that the pipeline takes further commands.
	Ready Progress = iota
	// InFlight means that operations are on their way. Call TryFlush again after Client.Wake, or call Flush. Add nothing before.
	InFlight
	// MustWait means that only Flush can go on.
	MustWait
)

// Flush runs all units, and queues their replies. If the connection ends meanwhile, it drops the rest.
func (p *Pipeline) Flush() {
	b := p.batch
	if b == nil {
		return
	}
	for len(b.pending()) > 0 && (b.calling() || p.replies.AwaitRoom()) {
		if !b.calling() {
			if p.Paused() {
				p.awaitPause()
				continue
			}
			p.step(b.pending())
		}
		p.sendScripts()
		p.inFlight.wait(p.session.Time.Connection())
		if p.inFlight.abandoned {
			p.replies.Seal()
			break
		}
		p.endStep()
	}
	p.endBatch()
}

// TryFlush is Flush without blocking, for a connection without CLIENT TRACKING.
func (p *Pipeline) TryFlush() Progress {
	b := p.batch
	if b == nil {
		return Ready
	}
	for len(b.pending()) > 0 {
		begun := b.calling() || p.tryStep(b.pending())
		if !begun {
			return MustWait
		}
		landed := p.inFlight.poll()
		if !landed {
			return InFlight
		}
		p.endStep()
	}
	p.endBatch()
	return Ready
}

func (p *Pipeline) endBatch() {
	b := p.batch
	p.batch = nil
	p.releaseOwnMessages(nil)
	p.noteEndOfInput()
	b.close()
	if !p.inFlight.abandoned { // otherwise results still arrive in its units
		b.reset()
		p.front.batches.Put(b)
	}
}

// step runs the first unit, and perhaps others. It either gives that unit a reply, starts its call, or changes how it runs next.
func (p *Pipeline) step(units []unit) {
	p.refuseHaltedGroups(units)
	first := &units[0]
	if first.done {
		return
	}
	if p.halt.refuses(first, p.session.Options.Level) {
		p.refuse(first, p.halt.reason)
		return
	}
	shared := p.confirmBefore(first)
	if first.done {
		return
	}
	if shared != nil {
		defer p.awaitConfirmation(shared)
	}
	p.awaitBlockedClients()
	p.holdOwnMessages(units)
	switch first.kind {
	case read:
		p.read(units)
	case write:
		p.write(units)
	case message:
		p.publish(units)
	default:
		p.serve(first)
	}
}

// tryStep is step, unless that may block or take long.
func (p *Pipeline) tryStep(units []unit) (begun bool) {
	first := &units[0]
	switch {
	case p.Halted(), len(p.pushed) > 0, len(p.batch.scripts) > 0, p.replies.Crowded(), p.Paused():
		return false
	case first.done:
		return true
	case first.kind == read && first.op != nil && first.Has(command.Fast) && first.lacks == 0:
		p.read(units)
		return true
	case first.kind == write && !p.mayGetReceipt:
		p.holdOwnMessages(units)
		return p.tryWrite(units)
	}
	return false
}

// write commits the first unit, with as many others as possible.
func (p *Pipeline) write(units []unit) {
	if err := p.batch.admit(p.session.Time.Connection(), p.front.Limiter); err != nil {
		p.refuse(&units[0], wire.ErrorOf(err))
		return
	}
	way, members := p.plan(units)
	p.commit(way, members)
}

func (p *Pipeline) tryWrite(units []unit) (begun bool) {
	admitted := p.batch.tryAdmit(p.front.Limiter)
	if !admitted {
		return false
	}
	route, planned := p.plan(units)
	if route != bySeries {
		return false
	}
	p.commit(route, planned)
	return true
}

func (p *Pipeline) commit(way way, members []*unit) {
	if slices.ContainsFunc(members, func(u *unit) bool { return u.delivers }) {
		p.deliveries.PopsAgain()
	}
	if p.batch.ordersGroups {
		p.front.Stats.OrderedCommands.Add(int64(len(members)))
	}
	switch way {
	case bySeries:
		p.startSeries(members)
	case byExecutor:
		p.runJob(members)
	case byHandler:
		p.serve(members[0])
	}
}

// publish sends the messages that have no uncommitted write in front of them.
func (p *Pipeline) publish(units []unit) {
	if verdict := origin.Check(p.origin, origin.Attempt{}); verdict.Refuses() {
		p.refuse(&units[0], wire.ErrorOf(verdict.Err()))
		return
	}
	var publishers []*unit
	var messages []pubsub.Message
	for i := range units {
		u := &units[i]
		if (u.done || u.kind == read && !p.ordersReads()) && !p.holdsMessages { // otherwise the messages come in front of its reply
			continue
		}
		if u.done || u.kind != message {
			break
		}
		publishers = append(publishers, u)
		messages = append(messages, pubsub.Message{
			Shard: u.HasShardChannels(), Channel: u.Args[0], Message: u.Args[1], Publisher: p.publisher.ID, Epoch: p.publisher.Epoch,
		})
	}
	for i, receivers := range p.front.Publish(p.session.Time.Connection(), messages...) {
		r := wire.Reply{B: reuse.Empty(publishers[i].short[:])}
		r.Integer(receivers.Count)
		publishers[i].setReply(r.B, p.session.Account)
	}
}

// awaitBlockedClients lets the clients try that the last push could not serve itself. In Redis, they come before the pusher's next command.
func (p *Pipeline) awaitBlockedClients() {
	if len(p.pushed) == 0 {
		return
	}
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	p.front.Queues.Serve(ctx, p.pushed)
	p.pushed = nil
}

// notePush remembers a key for awaitBlockedClients.
func (p *Pipeline) notePush(key []byte) {
	if !containsKey(p.pushed, key) {
		p.pushed = append(p.pushed, key)
	}
}
