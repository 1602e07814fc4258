// Package nodeevents notes when nodes stop answering and when the master changes, as one node sees it. The cluster's own history lacks
// both, since neither changes the cluster map. The dashboard shows the two together.
package nodeevents

import (
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// maxEvents is how many events a log keeps.
const maxEvents = 200

// Event is a change between two surveys.
type Event struct {
	Time int64 // of the second survey, in ms since the Unix epoch
	Text string
}

// Survey is the state of the cluster at one time.
type Survey struct {
	By     string    // the node that has asked
	Begun  time.Time // by its monotonic clock
	Time   int64     // ms since the Unix epoch
	Nodes  []clusterop.NodeStatus
	Master string // "" if there is none
}

// Log is safe for concurrent use. The zero value is empty.
type Log struct {
	mu      sync.Mutex
	newest  time.Time       // when the newest survey began
	answers map[string]bool // by node; without those that have never answered
	master  string          // the last one
	events  []Event         // the oldest first
}

// Record adds what has changed since the last survey. It ignores a slow survey that a later one has overtaken.
func (l *Log) Record(s Survey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(s.Nodes) == 0 || s.Begun.Before(l.newest) {
		return
	}
	l.newest = s.Begun
	answers := map[string]bool{}
	for _, node := range s.Nodes {
		before, known := l.answers[node.Node]
		now := node.State != "down"
		switch {
		case before && !now:
			l.addLocked(s, node.Node+" is down, as "+s.By+" sees it")
		case known && !before && now:
			l.addLocked(s, node.Node+" answers again")
		}
		if known || now {
			answers[node.Node] = now
		}
	}
	l.answers = answers
	if s.Master == "" || s.Master == l.master {
		return
	}
	if l.master != "" {
		l.addLocked(s, s.Master+" is the master now, in place of "+l.master)
	}
	l.master = s.Master
}

func (l *Log) addLocked(s Survey, text string) {
	if len(l.events) == maxEvents {
		l.events = slices.Delete(l.events, 0, 1)
	}
	l.events = append(l.events, Event{s.Time, text})
}

// All returns the events, the oldest first.
func (l *Log) All() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.events)
}
