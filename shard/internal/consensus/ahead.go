package consensus

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// aheadLogs lets the leader's disk write at the same time as the disks of its followers.
//
// Raft sends entries to followers only after its own log has stored them. The two writes would
// happen one after the other. So this log takes a leader's commands into memory first, as a tail,
// and returns at once. Readers of the log see the tail. A goroutine writes it to disk.
//
// Raft then believes that these entries are stored here, and may count them as committed. Until
// they are on disk,
//
//   - the state machine does not apply them, see onDisk, and
//   - followers are not told that they are committed, see releasedTransport.
//
// Nothing else depends on the commit of a command. Decision 0016 explains why this is safe.
//
// The log also delays the removal of entries, see tail.go.
type aheadLogs struct {
	raft.LogStore
	received func(index uint64, command []byte) // see Config
	leads    func() bool                        // reports whether this replica leads; Raft's main loop calls the log
	alarm    func()                             // called when the tail cannot be written

	writing chan struct{} // is full while a goroutine writes at the end of the store
	writers tasks.Group   // of the tail
	retry   *time.Timer   // starts a writer after a failure

	mu      sync.Mutex
	changed *sync.Cond // signals a shorter tail, or closed
	tail    tail
	ahead   bool // the tail must be written; otherwise there is none, or it was removed from the store
	failed  bool // the last write of the tail failed
	closed  bool

	// These keep entries that a snapshot has made needless.
	transfers  transfers
	retention  retention
	stragglers stragglers
	spared     atomic.Bool // they kept some at the last removal

	// While one of these holds, they keep none.
	exceedsMemory func() bool // see logmemory.go
	diskFull      func() bool
}

// aheadRetry is the pause before a failed write of the tail is repeated.
const aheadRetry = time.Second

func newAheadLogs(store raft.LogStore, received func(uint64, []byte), leads func() bool, alarm func()) *aheadLogs {
	l := &aheadLogs{LogStore: store, received: received, leads: leads, alarm: alarm, writing: make(chan struct{}, 1)}
	l.exceedsMemory = func() bool { return false }
	l.diskFull = func() bool { return false }
	l.changed = sync.NewCond(&l.mu)
	l.retry = time.AfterFunc(aheadRetry, l.start) // the first time, there is nothing to write
	return l
}

// StoreLog stores one entry, as StoreLogs does.
func (l *aheadLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries. It returns at once for a leader's commands. For all other entries it
// returns when they are on disk, with the part of the tail that comes before them. But see keepUnwritten.
func (l *aheadLogs) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if e.Type == raft.LogCommand && l.received != nil {
			l.received(e.Index, e.Data)
		}
	}
	l.transfers.stored(entries)
	if l.leads() && !slices.ContainsFunc(entries, isNoCommand) && l.take(entries) {
		return nil
	}
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	err := l.LogStore.StoreLogs(slices.Concat(l.shown().before(entries[0].Index), entries))
	if err == nil {
		l.written(math.MaxUint64) // the entries replace the rest of the tail
		return nil
	}
	if l.leads() && entries[0].Type == raft.LogConfiguration {
		l.keepUnwritten(entries)
		return nil
	}
	return err
}

// keepUnwritten adds a leader's configuration to the tail after its write has failed. Raft uses the configuration even after an error, so
// the log must have the entry. Otherwise this replica would count other voters than its group does. The leader steps down at its next entry.
func (l *aheadLogs) keepUnwritten(entries []*raft.Log) {
	l.mu.Lock()
	l.tail = slices.Concat(l.tail.before(entries[0].Index), entries)
	l.ahead = true
	l.mu.Unlock()
	l.fail()
}

func isNoCommand(entry *raft.Log) bool { return entry.Type != raft.LogCommand }

// take adds entries to the tail. It returns false if it cannot, for example because the last write
// of the tail has failed. The entries must then be stored directly.
func (l *aheadLogs) take(entries []*raft.Log) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed || l.closed || l.tail != nil && (!l.ahead || l.tail.last()+1 != entries[0].Index) {
		return false
	}
	l.tail, l.ahead = slices.Concat(l.tail, entries), true
	l.writers.Start(l.write)
	return true
}

func (l *aheadLogs) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.writers.Start(l.write)
	}
}

func (l *aheadLogs) write() { _ = l.writeTail() } // fail has noted the error

// writeTail waits until nobody writes, and writes what the tail has by then. After a failure, it is
// called again later.
func (l *aheadLogs) writeTail() error {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	t := l.unwritten()
	if t == nil {
		return nil
	}
	if err := l.LogStore.StoreLogs(t); err != nil {
		l.fail()
		return err
	}
	l.written(t.last())
	return nil
}

// unwritten returns the tail if it must be written.
func (l *aheadLogs) unwritten() tail {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ahead {
		return nil
	}
	return l.tail
}

// written notes that the store has the entries of the tail up to an index, or others instead.
func (l *aheadLogs) written(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forgetLocked(index)
	l.failed = false
}

func (l *aheadLogs) fail() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.failed {
		l.failed = true
		l.alarm()
	}
	l.retry.Reset(aheadRetry)
}

// fails reports whether the last write of the tail has failed.
func (l *aheadLogs) fails() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// onDisk waits until all entries up to an index are on disk. It returns false if the log is closed
// before.
func (l *aheadLogs) onDisk(index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.tail != nil && l.tail[0].Index <= index {
		if l.closed {
			return false
		}
		l.changed.Wait()
	}
	return true
}

// durable returns the last index up to which all entries are on disk.
func (l *aheadLogs) durable() uint64 {
	if t := l.shown(); t != nil {
		return t[0].Index - 1
	}
	return math.MaxUint64
}

// close ends all waits for the disk. wait returns when nothing is being written.
func (l *aheadLogs) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.changed.Broadcast()
}

func (l *aheadLogs) wait() { _ = l.writers.Close(context.Background()) }
