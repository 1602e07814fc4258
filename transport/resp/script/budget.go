package script

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// maxSteps is the maximum number of instructions of a run. Slow functions count as several.
	maxSteps = 50_000_000
	// maxMemory is how many bytes a run may ask for. Memory that it no longer uses still counts.
	// Numbers are not counted. They take at most 8 B for each step.
	maxMemory = maxTogether / 4 * 3
	// patience is the number of steps between two looks at the clock.
	patience = 256
	// slice is how long a run may take before others have their turn.
	slice = 500 * time.Microsecond
)

// The limits that end a run. None of its commands may take effect.
var (
	ErrSteps  = errors.New("the script takes too many steps")
	ErrMemory = errors.New("the script needs too much memory")
	ErrBusy   = errors.New("other scripts use the memory for scripts")
)

// chunk is how many bytes a run takes at once from the memory that all runs share.
const chunk = 64 << 10

// budget is what a run may still take. It is the context of the machine, which calls Done before
// every instruction.
type budget struct {
	context.Context
	turns  places
	ours   bool // the turn
	steps  int64
	next   int64         // at how many steps left the run looks again
	late   *atomic.Bool  // the context has ended: the run looks at once, since a step can take long
	origin time.Time     // of clock
	began  time.Duration // the slice, by clock
	meter  Meter
	barred error // of the meter: there is no other turn
	memory int64 // bytes
	shared *shared
	taken  int64         // bytes of it that the run has, in whole chunks
	spare  int64         // bytes of them that are left
	over   error         // why the run ends
	ended  chan struct{} // nil until then, closed after
}

// Done counts an instruction.
func (b *budget) Done() <-chan struct{} {
	if b.steps--; b.steps <= b.next || b.late.Load() {
		b.look()
	}
	return b.ended
}

// Err says why the run ends.
func (b *budget) Err() error { return b.over }

// look ends a run that has no steps left, or whose context has ended. After its slice, it lets
// others run first.
func (b *budget) look() {
	b.next = max(b.steps-patience, -1)
	if b.clock()-b.began > slice && b.over == nil {
		b.pause()
		b.resume()
	}
	switch {
	case b.Context.Err() != nil:
		b.end(b.Context.Err())
	case b.steps < 0:
		b.end(ErrSteps)
	}
}

// pause returns the turn, and resume waits for the next one.
func (b *budget) pause() {
	if b.ours {
		b.turns.give()
		b.ours = false
		b.barred = b.meter.add(b.clock() - b.began)
	}
}

func (b *budget) resume() {
	if b.barred != nil {
		b.end(b.barred)
	} else if err := b.turns.take(b.Context); err != nil {
		b.end(err)
	} else {
		b.ours = true
	}
	b.began = b.clock()
}

// clock reads only the monotonic clock, which costs half of time.Now. Each command of a script needs it twice.
func (b *budget) clock() time.Duration { return time.Since(b.origin) }

// end stops the machine before the next instruction. So a script cannot catch the error.
func (b *budget) end(why error) {
	if b.over != nil {
		return
	}
	b.over = why
	b.ended = make(chan struct{})
	close(b.ended)
}

// spend counts further steps. It returns false if the run has ended.
func (b *budget) spend(steps int) bool {
	if b.steps -= int64(steps); b.steps <= b.next || b.late.Load() {
		b.look()
	}
	return b.over == nil
}

// take counts memory, in bytes. It returns false if the run has ended.
func (b *budget) take(bytes int) bool {
	n := int64(bytes)
	if n < 0 || n > b.memory {
		b.end(ErrMemory)
		return false
	}
	b.memory -= n
	if b.spare -= n; b.spare < 0 {
		more := (chunk - 1 - b.spare) / chunk * chunk
		if !b.shared.take(more) {
			b.end(ErrBusy)
			return false
		}
		b.taken += more
		b.spare += more
	}
	return b.over == nil
}

// refund returns memory that is free again for sure.
func (b *budget) refund(bytes int) {
	b.memory += int64(bytes)
	b.spare += int64(bytes)
}

// returnShared returns the memory that the run has taken from what all scripts share.
func (b *budget) returnShared() {
	b.shared.give(b.taken)
	b.taken, b.spare = 0, 0
}
