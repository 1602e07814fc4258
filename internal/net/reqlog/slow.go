// Package reqlog keeps what is notable about the requests of a node's clients: the last slow ones, with where their time went, and
// the keys that they read and write most.
package reqlog

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Most is the maximum of SetMost.
	Most = 10_000
	// maxWords and maxWordBytes limit the part of a request that is kept, as in Redis.
	maxWords     = 32
	maxWordBytes = 128
	// spare is how many old requests may wait for their removal. Removing them one by one would move all others each time.
	spare = 100
)

// Request is a slow request.
type Request struct {
	ID     int64
	At     time.Time // of its answer
	Front  string
	Words  []string // the operation and its arguments, shortened
	Keys   Keys
	Client string        // its address
	Name   string        // of the client, or ""
	Took   time.Duration // from its arrival to its answer
	Log    time.Duration // in the log: on the network and the disks of a majority
	Apply  time.Duration // in the state machine
}

// MarshalJSON returns a document for people.
func (r Request) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Time     time.Time `json:"time"`
		Front    string    `json:"front"`
		Request  []string  `json:"request"`
		Client   string    `json:"client"`
		Name     string    `json:"name,omitempty"`
		Total    string    `json:"total"`
		Waiting  string    `json:"waiting"`
		Log      string    `json:"log"`
		Applying string    `json:"applying"`
	}{r.At, r.Front, r.Words, r.Client, r.Name, r.Took.String(), r.Waited().String(), r.Log.String(), r.Apply.String()})
}

// Waited returns the rest of the time: in queues, for other requests, and for other nodes.
func (r Request) Waited() time.Duration { return max(0, r.Took-r.Log-r.Apply) }

// Log is what a node notes. Use New.
type Log struct {
	keys  *keys
	flood flood

	threshold atomic.Int64 // µs; negative: log nothing
	most      atomic.Int64 // maximum number of requests

	mu       sync.Mutex
	requests []Request // the newest is at the end; up to spare more than the log has
	lastID   int64
}

// New returns a log that keeps the last 128 requests that took 10 ms or more.
func New() *Log {
	l := &Log{keys: newKeys()}
	l.threshold.Store(10_000)
	l.most.Store(128)
	return l
}

// Wants reports whether a request that took so long belongs into the log. Call it once per request. A threshold of 0 takes all.
func (l *Log) Wants(took time.Duration) bool {
	limit := l.threshold.Load()
	return limit == 0 || limit > 0 && took.Microseconds() >= limit && l.flood.admits(took, l.most.Load())
}

// WantsAll reports whether the threshold is 0.
func (l *Log) WantsAll() bool { return l.threshold.Load() == 0 }

// floodWindow is the time in which the log is overwritten about once at most.
const floodWindow = time.Second

// flood limits the work for the log when all requests are slow, which is when the node has no time for it.
type flood struct {
	mu      sync.Mutex
	begun   time.Time // of the window
	taken   int64
	slowest time.Duration
}

// admits takes the first requests of a window, and then only those that are clearly slower than all of these.
func (f *flood) admits(took time.Duration, first int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.begun) >= floodWindow {
		f.begun, f.taken, f.slowest = time.Now(), 0, 0
	}
	if f.taken >= first && took <= f.slowest+f.slowest/16 {
		return false
	}
	f.taken, f.slowest = f.taken+1, max(f.slowest, took)
	return true
}

func (f *flood) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.taken, f.slowest = 0, 0
}

// Add adds a request, now. It sets the request's ID and time.
func (l *Log) Add(r Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.ID, r.At = l.lastID, time.Now()
	l.lastID++
	l.requests = append(l.requests, r)
	l.cutLocked(spare)
}

// cutLocked removes the oldest requests if there are more than spare too many.
func (l *Log) cutLocked(spare int) {
	if over := len(l.requests) - int(l.most.Load()); over > spare {
		l.requests = slices.Delete(l.requests, 0, over)
	}
}

// Last returns the last n requests, the newest first. A negative n means all.
func (l *Log) Last(n int) []Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	if most := l.lenLocked(); n < 0 || n > most {
		n = most
	}
	last := slices.Clone(l.requests[len(l.requests)-n:])
	slices.Reverse(last)
	return last
}

// Len returns the number of requests in the log.
func (l *Log) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lenLocked()
}

func (l *Log) lenLocked() int { return min(len(l.requests), int(l.most.Load())) }

// Reset removes all requests.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = nil
	l.flood.reset()
}

// Threshold returns from how many µs on a request is slow. A negative number means that none is.
func (l *Log) Threshold() int64 { return l.threshold.Load() }

// SetThreshold changes it.
func (l *Log) SetThreshold(micros int64) { l.threshold.Store(micros) }

// Most returns how many requests the log keeps.
func (l *Log) Most() int64 { return l.most.Load() }

// SetMost changes it, to at most Most.
func (l *Log) SetMost(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.most.Store(min(n, Most))
	l.cutLocked(0)
}

// Shorten returns a request in the short form of the log.
func Shorten(name string, args ...[]byte) []string {
	words := []string{name}
	for i, a := range args {
		if len(words) == maxWords-1 && len(args)-i > 1 {
			return append(words, fmt.Sprintf("... (%d more arguments)", len(args)-i))
		}
		word := string(a[:min(len(a), maxWordBytes)])
		if more := len(a) - maxWordBytes; more > 0 {
			word += fmt.Sprintf("... (%d more bytes)", more)
		}
		words = append(words, word)
	}
	return words
}
