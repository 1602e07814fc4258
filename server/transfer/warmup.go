package transfer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// A leader learns a dictionary from the first strings that it has stored, and never compresses a stored one again. A loader could fill a
// group in that time. So it ends a batch where the leader's sample of a scope is full, and sends no more of that scope until the dictionary
// is in use. Only the room depends on this, so a wait that fails is no error.

const (
	// learningPatience bounds one wait. The groups of a node learn one after the other.
	learningPatience = time.Minute
	learningPause    = 50 * time.Millisecond
	// firstStep is after how many more bytes a leader is asked again, if it was not learning. Each further step is twice as long.
	firstStep = 64 << 10
)

// warmup holds a loader back while leaders learn. Nil holds nothing back. Any goroutine may use it.
type warmup struct {
	scopes  *scopeFinder
	leaders leaderReports

	mu     sync.Mutex
	states map[groupScope]*scopeWarmup
}

// scopeWarmup is the state of one scope in one group.
type scopeWarmup struct {
	at       groupScope
	inFlight sync.WaitGroup // writes with its strings

	warm    bool          // the leader has a dictionary
	left    int64         // bytes until the leader is asked
	step    int64         // bytes from then until the next time
	waiting chan struct{} // nil, or it is closed when the leader has answered
}

// newWarmup returns nil if there is nothing to wait for, or status is nil.
func newWarmup(placed *placement.Map, status func(context.Context) ([]clusterop.NodeStatus, error)) *warmup {
	scopes := newScopeFinder(placed)
	if scopes == nil || status == nil {
		return nil
	}
	return &warmup{scopes: scopes, leaders: leaderReports{status: status}, states: map[groupScope]*scopeWarmup{}}
}

// sendInParts passes a batch to send, in parts if it must wait in between. first returns the operation of an item that may have a string.
func sendInParts[T any](ctx context.Context, w *warmup, batch []T, first func(T) op.Op, send func([]T) error) error {
	if w == nil {
		return send(batch)
	}
	counted := make([]countedString, len(batch))
	for i := range batch {
		counted[i] = w.stringOf(first(batch[i]))
	}
	for start := 0; start < len(batch); {
		p := w.admit(counted[start:])
		if p.length == 0 {
			<-p.blocked // the wait of its owner is bounded
			continue
		}
		err := send(batch[start : start+p.length])
		w.finish(ctx, p, err == nil)
		if err != nil {
			return err
		}
		start += p.length
	}
	return nil
}

// countedString is what an operation adds to a leader's sample. It is zero for most.
type countedString struct {
	at    groupScope
	bytes int64
}

func (w *warmup) stringOf(o op.Op) (found countedString) {
	opcodec.Write(op.Compressor(func(key, value []byte) []byte {
		at, compresses := w.scopes.find(key, value)
		if compresses {
			found = countedString{at, sampledBytes(value)}
		}
		return nil
	}), o)
	return found
}

// admitted is the beginning of a batch that may be sent now.
type admitted struct {
	length  int
	cold    map[*scopeWarmup]bool // the scopes that count it as in flight
	filled  *scopeWarmup          // its last string fills this scope's sample; or nil
	blocked <-chan struct{}       // holds the next string back; or nil
}

func (w *warmup) admit(batch []countedString) admitted {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := admitted{cold: map[*scopeWarmup]bool{}}
	for _, next := range batch {
		s := w.coldStateLocked(next)
		if s != nil && s.waiting != nil {
			p.blocked = s.waiting
			break
		}
		p.length++
		if s == nil {
			continue
		}
		if !p.cold[s] {
			p.cold[s] = true
			s.inFlight.Add(1)
		}
		s.left -= next.bytes
		if s.left <= 0 {
			s.waiting = make(chan struct{})
			p.filled = s
			break
		}
	}
	return p
}

// coldStateLocked returns nil if the string needs no wait.
func (w *warmup) coldStateLocked(next countedString) *scopeWarmup {
	if next.bytes == 0 {
		return nil
	}
	s := w.states[next.at]
	if s == nil {
		s = &scopeWarmup{at: next.at, left: compressed.SampleBytes, step: firstStep}
		w.states[next.at] = s
	}
	if s.warm {
		return nil
	}
	return s
}

// finish waits for the leader if p has filled a sample, and is stored.
func (w *warmup) finish(ctx context.Context, p admitted, stored bool) {
	for s := range p.cold {
		s.inFlight.Done()
	}
	s := p.filled
	if s == nil {
		return
	}
	s.inFlight.Wait()
	warm := stored && w.awaitDictionary(ctx, s.at)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.warm = warm
	s.left = s.step
	s.step *= 2
	close(s.waiting)
	s.waiting = nil
}

// awaitDictionary returns false at once if the leader is not learning, for example because the values do not shrink.
func (w *warmup) awaitDictionary(ctx context.Context, at groupScope) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, learningPatience)
	defer cancel()
	for {
		report := w.leaders.fresh(ctx, at.group)
		if slices.Contains(report.Dictionaries, at.scope) {
			return true
		}
		if !slices.Contains(report.Learning, at.scope) || ctx.Err() != nil {
			return false
		}
		tasks.Pause(ctx, learningPause)
	}
}

// leaderReports lets all who wait at the same time share one status of the cluster.
type leaderReports struct {
	status func(context.Context) ([]clusterop.NodeStatus, error)

	mu      sync.Mutex // is held during a request
	asked   time.Time
	byGroup map[uint64]clusterop.RuleReport
}

// fresh returns what a group's leader has reported after this call began. It is empty without an answer.
func (l *leaderReports) fresh(ctx context.Context, group uint64) clusterop.RuleReport {
	begun := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.asked.After(begun) {
		return l.byGroup[group]
	}
	l.asked = time.Now()
	l.byGroup = map[uint64]clusterop.RuleReport{}
	nodes, _ := l.status(ctx) // the next write finds out what is wrong
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.Role == "leader" && r.Rules != nil {
				l.byGroup[r.Group] = *r.Rules
			}
		}
	}
	return l.byGroup[group]
}
