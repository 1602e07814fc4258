package delivery

import (
	"slices"
	"sync"
	"time"
)

// registerTime is how long a client can take before it has registered a job.
const registerTime = 2 * time.Second

// Ledger has the unconfirmed deliveries of one connection.
type Ledger struct {
	tracker      *Tracker
	acknowledged func() int
	send         func()

	mu          sync.Mutex
	entries     []entry
	away        []string  // the nodes that were away when the connection was opened, or last had a delivery
	awayChanged time.Time // when a node was last found to have died or returned
}

type entry struct {
	key      []byte
	end      int // of its reply, among the bytes of the connection
	sent     time.Time
	followed bool // the client has popped again
	closed   bool // the reply has arrived, and then the connection was closed
	quiet    bool // no command that was sent before the reply is still waiting
	taken    bool // the tracker is confirming it
}

// NewLedger returns the ledger of a connection. acknowledged returns how many bytes the client's system has got at least, or -1 if the
// connection is closed. send starts to write the queued replies, and must not block.
func (t *Tracker) NewLedger(acknowledged func() int, send func()) *Ledger {
	return &Ledger{tracker: t, acknowledged: acknowledged, send: send, away: t.away()}
}

// Add notes a delivery whose reply ends after so many bytes of the connection.
func (l *Ledger) Add(key []byte, end int) {
	l.mu.Lock()
	l.entries = append(l.entries, entry{key: key, end: end, sent: time.Now()})
	l.mu.Unlock()
	l.tracker.add(l)
}

// PopsAgain notes that the client has asked for the next element.
func (l *Ledger) PopsAgain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.entries {
		l.entries[i].followed = true
	}
}

// Close notes which replies have arrived. Call it before the socket is closed, since nothing is known after that.
func (l *Ledger) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) == 0 {
		return
	}
	acknowledged := l.acknowledged()
	l.entries = slices.DeleteFunc(l.entries, func(e entry) bool { return !e.closed && e.end > acknowledged })
	for i := range l.entries {
		l.entries[i].closed = true
	}
}

// takeDue returns the deliveries to confirm, and how many are left. They stay until the next call, so that a write does not overtake their
// confirmation. It drops those whose elements must return. unsettled says that a node was away lately.
func (l *Ledger) takeDue(away []string, unsettled bool) (keys [][]byte, left int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(away, l.away) {
		l.away = away
		l.awayChanged = time.Now()
	}
	acknowledged := l.acknowledged()
	kept := l.entries[:0] // not overwritten: a filter in place
	for _, e := range l.entries {
		nearFailover := unsettled && !l.awayChanged.Add(registerTime).Before(e.sent)
		switch {
		case e.taken:
		case !e.closed && e.end > acknowledged:
			l.send() // otherwise the reply waits for the rest of its pipeline, which can outlast the delivery
			if acknowledged >= 0 {
				kept = append(kept, e)
			}
		case !e.followed && time.Since(e.sent) < registerTime:
			kept = append(kept, e)
		case e.followed || !e.closed || !nearFailover:
			e.taken = true
			kept = append(kept, e)
			keys = append(keys, e.key)
		}
	}
	l.entries = kept
	return keys, len(l.entries)
}
