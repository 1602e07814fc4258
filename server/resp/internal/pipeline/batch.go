package pipeline

import (
	"context"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	// batchBytes is how many bytes of arguments a batch has at most, unless the last command is large.
	batchBytes = 1 << 20
	// unitCost is the memory of a unit in bytes, without its arguments.
	unitCost = 320
	// maxCompared bounds the keys that mayWrite compares with each unit.
	maxCompared = 64
)

// batch is the units that a connection has read, and whose replies are not queued yet. Its memory is reused.
type batch struct {
	batchState
	units   []unit
	planner planner
	calls   []*call // of the running step, and spare ones behind them
	remote  remoteReads
	first   firstCommand
}

// batchState is what a batch forgets between two uses.
type batchState struct {
	next     int // the first unit whose reply is not queued
	commands int // units that are not local
	bytes    int // of the arguments and the local replies
	memory   budget.Part
	scripts  []string // that the other nodes must get before the next reply

	admitted bool
	ticket   *ticket
	// singly is how many writes run by themselves, because their commit was refused. One of them may be the cause.
	singly int
	// mostSeries is how many series may take the place of a transaction. It is 0 until the first one is planned.
	mostSeries int
	// largeResults says that a series has ended early. The executor has room for more results.
	largeResults bool
	// ordersGroups says that the last plan would be faster with WRITEORDER key.
	ordersGroups bool
	// confirmedGroup is the group whose leader has answered a linearizable read in the last step, or 0. The reads of that group right behind
	// it had arrived by then, so they only need a state that is as new.
	confirmedGroup uint64
	// naming is that of the last planned series.
	naming naming
}

// firstCommand is the first memory of a batch's slices. Most batches have one command, and are then one block of memory.
type firstCommand struct {
	unit     [1]unit
	member   [1]*unit
	calls    [1]*call
	call     call
	callUnit [1]*unit
	callOp   [1]op.Op
}

func newBatch() *batch {
	b := new(batch)
	first := &b.first
	first.call.units = reuse.Empty(first.callUnit[:])
	first.call.ops = reuse.Empty(first.callOp[:])
	first.calls[0] = &first.call
	b.units = reuse.Empty(first.unit[:])
	b.planner.members = reuse.Empty(first.member[:])
	b.calls = first.calls[:0] // not overwritten: it has the first spare call
	return b
}

func (b *batch) pending() []unit { return b.units[b.next:] }

// calling reports whether a step has started calls, and has not ended.
func (b *batch) calling() bool { return len(b.calls) > 0 || b.remote.batch != nil }

func (b *batch) full() bool {
	return b.commands >= op.MaxKeys || len(b.units) >= 4*op.MaxKeys || b.bytes >= batchBytes
}

// add returns a new unit. It moves with the next one.
func (b *batch) add(size int) *unit {
	b.units = append(b.units, unit{size: size})
	b.commands++
	b.grow(size)
	return &b.units[len(b.units)-1]
}

// addReply adds a local reply. Neighbours share a unit, such as those from MULTI to EXEC.
func (b *batch) addReply(text []byte) {
	last := &b.units[len(b.units)-1]
	switch {
	case len(text) > freeReply:
		b.units = append(b.units, unit{done: true, reply: text})
	case last.kind == local && len(last.reply) <= freeReply:
		last.reply = append(last.reply, text...)
	default:
		b.units = append(b.units, unit{done: true, reply: append(make([]byte, 0, 2*wire.HeadSize), text...)})
	}
	b.grow(len(text))
}

func (b *batch) grow(size int) {
	b.bytes += size
	b.memory.Set(b.bytes + len(b.units)*unitCost)
}

// mayWrite reports whether a unit may change one of the keys, or may block.
func (b *batch) mayWrite(keys [][]byte) bool {
	for i := range b.units {
		u := &b.units[i]
		if u.kind == write && (len(keys) > maxCompared || u.blocks || u.mayUse(keys)) {
			return true
		}
	}
	return false
}

// admit waits until the node has capacity for the writes of the batch.
func (b *batch) admit(ctx context.Context, limiter *Limiter) (err *op.Error) {
	if b.admitted {
		return nil
	}
	b.ticket, err = limiter.admit(ctx, b.weight())
	b.admitted = err == nil
	return err
}

// tryAdmit is admit, unless that would wait.
func (b *batch) tryAdmit(limiter *Limiter) (admitted bool) {
	if !b.admitted {
		b.ticket, b.admitted = limiter.tryAdmit(b.weight())
	}
	return b.admitted
}

func (b *batch) weight() (weight int) {
	for i := range b.pending() {
		weight += b.pending()[i].weight()
	}
	return weight
}

func (b *batch) releaseTicket() {
	b.ticket.release()
	b.ticket = nil
	b.admitted = false
}

// close releases what the units hold.
func (b *batch) close() {
	b.releaseTicket()
	for i := range b.units {
		_ = b.units[i].spooled.Close() // its client has left
		if t := b.units[i].transaction; t != nil {
			t.Close()
		}
	}
}

// reset prepares the batch for another connection.
func (b *batch) reset() {
	b.memory.Set(0)
	b.endCalls()
	b.planner.reset()
	clear(b.units)
	b.units = reuse.Empty(b.units)
	clear(b.first.unit[:]) // copies remain when a slice grows
	clear(b.first.callOp[:])
	b.batchState = batchState{}
}
