package changefeed

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Page is the result of one [op.Follow].
type Page struct {
	Events []op.Event // refer to the memory of the result
	Bytes  int        // the size of the encoded events
	Next   op.Cursor  // behind the events. After a gap, it is the replica's oldest cursor, or zero with RestartAtGap
	More   bool       // the next read may find events at once
	Gap    bool       // the replica no longer has all events behind the cursor
	// Flush is the log index of a flush whose events have not all come, or 0.
	Flush uint64
	// Flushed are the databases that it may concern, or nil for all. With them, Drained says that only events of flushed keys are missing.
	Flushed []int
	Drained bool
	// SlotsLost is the epoch of the last cluster map by which the group has lost slots, or 0.
	SlotsLost uint64
}

// PageOf decodes the result of an [op.Follow], or returns its error.
func PageOf(res op.Result) (Page, error) {
	if res.Err != nil {
		return Page{}, res.Err
	}
	events, err := op.DecodeEvents(res.Detail)
	if err != nil {
		return Page{}, err
	}
	next, err := op.DecodeCursor(res.Next)
	if err != nil {
		return Page{}, err
	}
	page := Page{
		Events: events, Bytes: len(res.Detail), Next: next,
		More: res.Found, Gap: res.Unmet, Flush: res.Version, SlotsLost: uint64(res.Number),
	}
	if len(res.Value) > 0 {
		page.Drained = res.Value[0] == 0
		for rest := res.Value[1:]; len(rest) >= 2; rest = rest[2:] {
			page.Flushed = append(page.Flushed, int(binary.BigEndian.Uint16(rest)))
		}
	}
	return page, nil
}

// GapPolicy says how [Follow] continues after a gap.
type GapPolicy uint8

// The policies.
const (
	StopAtGap    GapPolicy = iota // Follow returns ErrGap
	SkipGap                       // Handle gets the page. The next read begins at the oldest event that is left
	RestartAtGap                  // Handle gets the page. The next read has the zero cursor
)

// ErrGap means that events are missing. It is never retried, so Handle can end [Follow] with it.
var ErrGap = errors.New("the change feed has a gap")

// Attempt describes one read.
type Attempt struct {
	From     op.Cursor
	Failures int // since the last page that was handled
}

// Starts reports whether the read has no cursor, and so asks for that of the present.
func (a Attempt) Starts() bool { return a.From == op.Cursor{} }

// Config configures [Follow]. Read, Handle and Pause are required.
type Config struct {
	// From is the first cursor. Zero stands for the present.
	From op.Cursor
	// Cursor returns the cursor of each read, if the user shares it with other readers. The user must then move it.
	Cursor func() op.Cursor
	// Wanted is called before each read. false ends Follow.
	Wanted func() bool

	// Read returns the page behind a cursor. It should wait for events, because Follow reads again at once.
	Read func(context.Context, Attempt) (Page, error)
	// Handle takes a page, which may be empty. After an error, the page is read again.
	Handle func(context.Context, Attempt, Page) error

	OnGap GapPolicy
	// GapRetries is how often a read is repeated before its gap counts. Another replica may still have the events.
	GapRetries int

	// Failed gets the errors of Read and Handle. nil retries all.
	Failed func(Attempt, error) (retry bool)
	// Pause waits before a retry. It gets Attempt.Failures. An error ends Follow.
	Pause func(ctx context.Context, failures int) error
	// MaxOutage limits the retries, from the start of the first read that has failed. 0 is no limit.
	MaxOutage time.Duration
}

// Follow reads and handles pages. It returns nil when ctx ends, or no more pages are wanted. Otherwise it returns [ErrGap], or the error
// that it has not retried.
func Follow(ctx context.Context, cfg Config) error {
	f := follower{Config: cfg, next: Attempt{From: cfg.From}}
	for ctx.Err() == nil {
		wanted := f.Wanted == nil || f.Wanted()
		if !wanted {
			break
		}
		err := f.advance(ctx)
		if err == nil || ctx.Err() != nil {
			continue
		}
		retry := f.awaitRetry(ctx, err)
		if !retry && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// follower is the state of one call of Follow.
type follower struct {
	Config
	next  Attempt   // all events in front of its cursor are handled, or were reported as a gap
	gaps  int       // reads that have met a gap since the last handled page; at most GapRetries
	began time.Time // the start of the last read without a failure before it
}

// advance reads one page, handles it, and moves the cursor.
func (f *follower) advance(ctx context.Context) error {
	if f.Cursor != nil {
		f.next.From = f.Cursor()
	}
	if f.next.Failures == 0 {
		f.began = time.Now()
	}
	page, err := f.Read(ctx, f.next)
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case page.Gap && f.gaps < f.GapRetries:
		f.gaps++
		return nil
	case page.Gap && f.OnGap == StopAtGap:
		return ErrGap
	case page.Gap && f.OnGap == RestartAtGap:
		page.Next = op.Cursor{}
	}
	if err := f.Handle(ctx, f.next, page); err != nil {
		return err
	}
	f.next = Attempt{From: page.Next}
	f.gaps = 0
	return nil
}

// awaitRetry pauses after a failure, unless that is final.
func (f *follower) awaitRetry(ctx context.Context, failure error) (retry bool) {
	if errors.Is(failure, ErrGap) {
		return false
	}
	retry = f.Failed == nil || f.Failed(f.next, failure)
	overdue := f.MaxOutage > 0 && time.Since(f.began) >= f.MaxOutage
	if !retry || overdue {
		return false
	}
	err := f.Pause(ctx, f.next.Failures)
	f.next.Failures++
	return err == nil
}
