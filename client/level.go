package client

import (
	"context"
	"math"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/readlevel"
	"github.com/ringraft/ringraft/transport/caller"
)

// Level says how old the answer to a read may be: Fresh, Available, Linearizable, Session, Local or Bounded. The
// zero Level is Fresh.
type Level int64

const (
	// Fresh shows every write that was acknowledged before the read began, whoever wrote it. Nodes
	// mostly answer from memory, without asking others. That is right as long as the clocks of the
	// nodes run at the same speed, within 5 %. What time they show does not matter.
	Fresh Level = 0
	// Linearizable shows the same and relies on no clock. The leader asks a majority for each answer.
	Linearizable Level = -3
	// Session shows everything that this client has seen, including its own writes. Any replica
	// that has it can answer. [Client.SessionToken] takes it to another client.
	Session Level = -1
	// Local shows some committed value, perhaps an old one. It may miss the client's own last
	// write. Any replica can answer.
	Local Level = -2
	// Available is Fresh if that can be proven, and otherwise Local, for example without a majority. When an outage begins, reads wait
	// for half a second, or for [Config].AttemptTimeout if that is longer. Later ones do not wait. [TrackStale] tells which level answered.
	Available Level = -4

	tooShort Level = math.MinInt64 // a bound that no Level stands for
)

// Bounded returns the level of reads whose answer is at most age old. Any replica that can prove that answers. age is
// in whole milliseconds, from 1 ms to 1 h.
func Bounded(age time.Duration) Level {
	if age < time.Millisecond {
		return tooShort
	}
	return Level(age.Milliseconds())
}

// TrackStale returns a context for reads at level [Available]. stale reports whether any read with that context was answered at level
// [Local]. Its answer may then be out of date, also if it was ErrNotFound.
//
//	ctx, stale := client.TrackStale(ctx)
//	v, err := c.Get(ctx, "price:17", client.At(client.Available))
//	if stale() { ... }
func TrackStale(ctx context.Context) (_ context.Context, stale func() bool) {
	return caller.TrackStale(ctx)
}

// ParseLevel returns the level with that name: fresh, available, linearizable, session, local, or bounded=AGE with a
// duration such as 2s.
func ParseLevel(text string) (Level, error) {
	level, bound, err := readlevel.Parse(text)
	if err != nil {
		return 0, err
	}
	for _, l := range []Level{Fresh, Available, Linearizable, Session, Local} {
		if l.wire() == level {
			return l, nil
		}
	}
	return Level(bound), nil
}

// String returns the name of the level, for [ParseLevel].
func (l Level) String() string {
	if l.wire() == op.Bounded {
		return op.Bounded.String() + "=" + (time.Duration(l) * time.Millisecond).String()
	}
	return l.wire().String()
}

func (l Level) wire() op.Level {
	switch l {
	case Local:
		return op.Local
	case Session:
		return op.Session
	case Linearizable:
		return op.Linearizable
	case Available:
		return op.Available
	case Fresh:
		return op.Fresh
	}
	return op.Bounded
}

func (l Level) check() *op.Error {
	if l.wire() == op.Bounded && (l < 1 || l > op.MaxBound) {
		return op.Invalid("read", "the age lies outside of 1ms to %v", op.MaxBound*time.Millisecond)
	}
	return nil
}
