package storage

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/usage"
)

// stallBeats is in how many beats the time is counted after which a write has stalled.
const stallBeats = 10

// watchdog notices writes that do not return. A disk that hangs, rather than fails,
// would otherwise go unseen: heartbeats need no disk, so a leader that can store
// nothing would keep its office.
//
// It counts beats of a timer, not time. A process that is stopped for an hour, and a machine
// that sleeps, miss all beats but one, so their writes have not stalled.
type watchdog struct {
	beat    time.Duration
	onStall func(what string, since time.Time)

	wg       sync.WaitGroup // calls of onStall that run
	writes   usage.Counts   // that have ended
	syncTime atomic.Int64   // ns, see Replica.SyncTime

	mu      sync.Mutex
	last    uint64                // names the newest write
	open    map[uint64]timedWrite // writes under way
	ticking bool                  // a beat is to come, as it is while there are writes
	pace    slowness
}

// timedWrite is a write under way.
type timedWrite struct {
	what  string
	since time.Time
	beats int // that the process has run since
}

func newWatchdog(cfg Config) *watchdog {
	return &watchdog{beat: cfg.StallAfter / stallBeats, onStall: cfg.OnStall, open: map[uint64]timedWrite{}}
}

// time runs a write and returns its error. If the write is overdue, onStall is told.
func (w *watchdog) time(what string, write func() error) error {
	id := w.begin(what)
	defer w.end(id)
	return write()
}

func (w *watchdog) begin(what string) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last++
	w.open[w.last] = timedWrite{what: what, since: time.Now()}
	if !w.ticking {
		w.ticking = true
		time.AfterFunc(w.beat, w.tick)
	}
	return w.last
}

func (w *watchdog) end(id uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.open[id]
	took := time.Since(x.since)
	w.pace.ended(took)
	w.writes.Add(took)
	delete(w.open, id)
}

// tick counts a beat for each write under way. The first one may have come at once, so a write
// is overdue with the one after stallBeats.
func (w *watchdog) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, x := range w.open {
		if x.beats++; x.beats == stallBeats+1 {
			w.wg.Go(func() { w.onStall(x.what, x.since) })
		}
		w.open[id] = x
		w.pace.slow = w.pace.slow || time.Since(x.since) > slowWrite
	}
	w.pace.tick(w.beat, time.Now())
	if w.ticking = len(w.open) > 0; w.ticking {
		time.AfterFunc(w.beat, w.tick)
	}
}

func (w *watchdog) isSlow() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.pace.until)
}

// wait waits for calls of onStall. No write may begin any more.
func (w *watchdog) wait() { w.wg.Wait() }
