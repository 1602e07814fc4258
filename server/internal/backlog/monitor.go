package backlog

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

const (
	// patience is how long a report waits for a new survey.
	patience = time.Second
	// A survey looks at every key. The pause after it is restFactor times as long as it took, but at most longestRest.
	restFactor  = 50
	longestRest = 5 * time.Minute
)

// Replicas are those of a node, see shard.Replicas.
type Replicas interface {
	View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.GroupView)) bool
}

// Config has what a monitor needs from its node.
type Config struct {
	Replicas Replicas
	Map      func() placement.Map
	Clock    func() int64 // ms since the Unix epoch
}

// Monitor surveys groups in the background, but only when somebody asks for reports. Any number of goroutines may use it at once.
type Monitor struct {
	cfg     Config
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	surveys sync.WaitGroup

	mu      sync.Mutex
	done    chan struct{} // closed at the end of the running survey; nil if none runs
	next    time.Time     // no survey begins earlier
	byGroup map[uint64]measured
}

type measured struct {
	Report
	at time.Time
}

// NewMonitor returns a monitor. Close it after use.
func NewMonitor(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg}
	m.ctx, m.stop = context.WithCancel(context.Background())
	return m
}

// Report returns the backlogs of some groups. If a survey takes long or is not due, they come from the last one.
func (m *Monitor) Report(groups []uint64) Report {
	if done := m.begin(groups); done != nil {
		select {
		case <-done:
		case <-time.After(patience):
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	sum := newReport()
	for _, id := range groups {
		if g, ok := m.byGroup[id]; ok {
			sum.add(g.Report)
			sum.Age = max(sum.Age, time.Since(g.at))
		}
	}
	for _, t := range sum.tables() {
		t.trim(MaxNames)
	}
	return sum
}

// begin starts a survey if one is due. It returns the channel of the running one, or nil.
func (m *Monitor) begin(groups []uint64) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if last := m.byGroup; m.done == nil && m.ctx.Err() == nil && !time.Now().Before(m.next) {
		m.done = make(chan struct{})
		m.surveys.Go(func() { m.survey(groups, last) })
	}
	return m.done
}

// survey measures groups. One that cannot be read keeps its last measurement.
func (m *Monitor) survey(groups []uint64, last map[uint64]measured) {
	begun, byGroup := time.Now(), map[uint64]measured{}
	for _, id := range groups {
		if report, ok := surveyGroup(m.ctx, m.cfg, id); ok {
			byGroup[id] = measured{report, begun}
		} else if old, ok := last[id]; ok {
			byGroup[id] = old
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.done)
	m.done, m.byGroup, m.next = nil, byGroup, time.Now().Add(min(restFactor*time.Since(begun), longestRest))
}

// Close ends the running survey and waits for it. It may be called again.
func (m *Monitor) Close() {
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	m.surveys.Wait()
}
