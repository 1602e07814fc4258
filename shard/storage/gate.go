package storage

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// gate is what every write to a store passes: it is timed, its error is noted, and
// none passes after shut.
type gate struct {
	name  string
	node  *node
	syncs int64 // in one write

	// passing is held for reading by writes under way, for writing by shut. It is
	// apart from mu, so that a hung write hides neither the error nor isShut.
	passing sync.RWMutex

	mu     sync.Mutex
	closed bool
	err    error // of the last write
}

func (g *gate) write(f func() error) error {
	g.passing.RLock()
	defer g.passing.RUnlock()
	if g.isShut() {
		return errClosed
	}
	if g.node.fault != nil {
		f = g.faulty(f)
	}
	began := time.Now()
	err := g.node.watchdog.time(g.name, f)
	g.node.watchdog.syncTime.Store(int64(time.Since(began)) / g.syncs)
	g.mu.Lock()
	was := g.err
	g.err = err
	g.mu.Unlock()
	g.report(was, err)
	return err
}

// report logs where writes begin to fail, and where they succeed again. The error
// that a follower's write returns is seen by nobody else: Raft tries again.
func (g *gate) report(was, now error) {
	switch {
	case was == nil && now != nil:
		g.node.cfg.Logger.Error("writes fail; check the disk", "to", g.name, "err", now)
	case was != nil && now == nil:
		g.node.cfg.Logger.Info("writes succeed again", "to", g.name)
	}
}

func (g *gate) faulty(f func() error) func() error {
	return func() error {
		if err := g.node.fault(g.name); err != nil {
			return err
		}
		return f()
	}
}

// shut lets no more writes in and waits for those under way.
func (g *gate) shut() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.passing.Lock()
	defer g.passing.Unlock()
}

func (g *gate) isShut() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.closed
}

func (g *gate) writeError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// logStore is a log without gaps.
type logStore interface {
	raft.LogStore
	raft.MonotonicLogStore
}

// gatedLogs is a log whose writes pass a gate.
type gatedLogs struct {
	logStore
	gate *gate
}

func (l gatedLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l gatedLogs) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		l.gate.node.logged.Add(int64(len(e.Data)))
	}
	return l.gate.write(func() error { return l.logStore.StoreLogs(entries) })
}

func (l gatedLogs) DeleteRange(min, max uint64) error {
	return l.gate.write(func() error { return l.logStore.DeleteRange(min, max) })
}

// gatedStable is a stable store whose writes pass a gate.
type gatedStable struct {
	raft.StableStore
	gate *gate
}

func (s gatedStable) Set(key, value []byte) error {
	return s.gate.write(func() error { return s.StableStore.Set(key, value) })
}

func (s gatedStable) SetUint64(key []byte, value uint64) error {
	return s.gate.write(func() error { return s.StableStore.SetUint64(key, value) })
}
