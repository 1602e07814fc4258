package script

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

const (
	// maxSteps is the maximum number of instructions of a run. Slow functions count as several.
	maxSteps = 50_000_000
	// maxMemory is the maximum size of a run's live values, in bytes.
	maxMemory = maxTogether / 4 * 3
	// slice is how long a run may take before others have their turn.
	slice = 500 * time.Microsecond
)

// The limits that end a run. None of its commands may take effect.
var (
	errSteps  = lua.ErrSteps
	errMemory = lua.ErrMemory
	ErrBusy   = errors.New("other scripts use the memory for scripts")
)

// supervisor gives one run its turns and its memory.
type supervisor struct {
	ctx    context.Context
	pool   *Pool
	meter  Meter
	origin time.Time // of clock

	hasTurn   bool
	turnBegan time.Duration // by clock
	barred    error         // of the meter: there is no further turn
	reserved  int64         // bytes of the pool's memory
	large     bool          // they are in its large share
	adopted   int64         // bytes that the host counts instead
}

// Poll lets others run after each slice, and ends a run whose context has ended.
func (s *supervisor) Poll() error {
	if s.clock()-s.turnBegan <= slice {
		return s.ctx.Err()
	}
	s.pause()
	return s.resume()
}

// pause returns the turn.
func (s *supervisor) pause() {
	if s.hasTurn {
		s.pool.turns.give()
		s.hasTurn = false
		s.barred = s.meter.add(s.clock() - s.turnBegan)
	}
}

// resume waits for the next turn.
func (s *supervisor) resume() error {
	if s.barred != nil {
		return s.barred
	}
	if err := s.pool.turns.take(s.ctx); err != nil {
		return err
	}
	s.hasTurn = true
	s.turnBegan = s.clock()
	return s.ctx.Err()
}

// clock reads only the monotonic clock, which costs half of time.Now. Each command of a script needs it twice.
func (s *supervisor) clock() time.Duration { return time.Since(s.origin) }

// Reserve sets the run's part of the memory that all runs share.
func (s *supervisor) Reserve(bytes int) error {
	more := max(int64(bytes)-s.adopted, 0) - s.reserved
	taken := s.large || s.pool.shared.take(more)
	if !taken {
		if err := s.awaitLargeShare(); err != nil {
			return err
		}
	}
	s.pool.shared.charge(more)
	s.reserved += more
	return nil
}

// awaitLargeShare lets other scripts run meanwhile.
func (s *supervisor) awaitLargeShare() error {
	hadTurn := s.hasTurn
	s.pause()
	if err := s.pool.shared.large.take(s.ctx); err != nil {
		return ErrBusy
	}
	s.large = true
	s.pool.shared.left.Add(s.reserved)
	if !hadTurn {
		return nil
	}
	return s.resume()
}

// finish returns the turn and the memory.
func (s *supervisor) finish() {
	s.pause()
	s.pool.shared.charge(-s.reserved)
	if s.large {
		s.pool.shared.large.give()
	} else {
		s.pool.shared.left.Add(s.reserved)
	}
}
