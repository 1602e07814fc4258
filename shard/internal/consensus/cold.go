package consensus

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A cold replica is dormant for as long as its node wants. It has the files of any other replica: a snapshot, and the log behind it.
// Nothing on disk says that it is cold. See docs/decisions/0111-cold-replicas.md.
//
//   - It skips committed entries, and only counts them.
//   - It shortens its log with the snapshot of another replica, see fetch.go.
//   - If it wins an election, Raft updates the others from these files. Then it yields, see handover.go.
//   - It wakes from its own disk while Raft runs. So it votes meanwhile, and needs no other node.
//
// Invariants:
//   - Snapshot and log always make a whole state.
//   - Waking ends under the lock with which entries are skipped. So each entry is applied once.

// stepBytes and stepEntries bound a logStep.
const (
	stepBytes   = 1 << 20
	stepEntries = 1024
)

// coldLog is what a cold replica has in place of a state. Any goroutine may use it.
type coldLog struct {
	*instance
	compactor *compactor
	commits   *commitGuard
	dormant   *atomic.Pointer[Dormancy] // the replica's; waking clears it before cold
	woken     func()                    // is called under mu, and must not block

	cold   atomic.Bool // changes under mu
	waking atomic.Bool
	// received is the index of the last snapshot from a leader. The entries before it may never have been committed.
	received atomic.Uint64

	mu       sync.Mutex
	skipped  uint64    // the last entry that is committed, released and on this disk
	installs int       // snapshots that Raft has installed
	steps    []logStep // the skipped entries behind the snapshot
}

// logStep is a run of entries.
type logStep struct {
	last           uint64
	entries, bytes int64
}

// diskBytes is about what the entries take in the log.
func (s logStep) diskBytes() int64 { return s.bytes + s.entries*entryOverhead }

// Cold reports whether the replica has its state only on disk.
func (r *Replica) Cold() bool { return r.coldLog.cold.Load() }

// Waking reports whether a cold replica is loading its state.
func (r *Replica) Waking() bool { return r.coldLog.waking.Load() }

// Reached is Applied, or what a cold replica would have applied.
func (r *Replica) Reached() uint64 { return r.coldLog.reached() }

func (c *coldLog) reached() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cold.Load() {
		return c.skipped
	}
	return c.machine.Applied()
}

// skip counts committed entries. It returns false if the replica has woken, and must apply them.
func (c *coldLog) skip(logs []*raft.Log) bool {
	sizes := make([]int64, len(logs))
	var total int64
	for i, entry := range logs {
		sizes[i] = c.commandBytes(entry)
		total += sizes[i]
	}
	longestStep := min(stepEntries, int64(c.compactor.snapshotAfter()/8))
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.cold.Load() {
		return false
	}
	for i, entry := range logs {
		c.addLocked(entry.Index, sizes[i], longestStep)
	}
	c.compactor.applied.count(int64(len(logs)), total)
	c.host.snapshots.logs.add(replayCost(int64(len(logs)), total))
	c.commits.commit(logs)
	return true
}

// commandBytes reads an entry of lazyLogs only if the store does not know its size.
func (c *coldLog) commandBytes(entry *raft.Log) int64 {
	if string(entry.Extensions) != leftOut {
		return int64(len(entry.Data))
	}
	if stored := c.store.EntryBytes(entry.Index); stored > 0 {
		return max(stored-entryOverhead, 0)
	}
	return readEntryBytes(c.logs, entry.Index) - entryOverhead
}

func (c *coldLog) addLocked(index uint64, bytes, longestStep int64) {
	c.skipped = index
	n := len(c.steps)
	if n == 0 || c.steps[n-1].bytes >= stepBytes || c.steps[n-1].entries >= longestStep {
		c.steps = append(c.steps, logStep{})
	}
	step := &c.steps[len(c.steps)-1]
	step.last = index
	step.entries++
	step.bytes += bytes
}

// skipSnapshot notes a snapshot that Raft restores. It returns false if the replica has woken, and must load it.
func (c *coldLog) skipSnapshot(index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skipped = index
	c.steps = nil
	c.installs++
	return c.cold.Load()
}

// upTo returns about the entries that a snapshot at an index would replace.
func (c *coldLog) upTo(index uint64) logStep {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum, _ := c.sumLocked(index)
	return sum
}

// forget is upTo for a snapshot that is stored.
func (c *coldLog) forget(index uint64) logStep {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum, steps := c.sumLocked(index)
	c.steps = slices.Delete(c.steps, 0, steps)
	return sum
}

func (c *coldLog) sumLocked(index uint64) (sum logStep, steps int) {
	for ; steps < len(c.steps) && c.steps[steps].last <= index; steps++ {
		sum.entries += c.steps[steps].entries
		sum.bytes += c.steps[steps].bytes
	}
	return sum, steps
}

var errInstalled = errors.New("the leader has sent a snapshot meanwhile")

// ErrSeeded means that a cold replica has only the seed of a split, which may not fit into memory. See dormant.go.
var ErrSeeded = errors.New("the replica has only the seed of its group")

// WakeFromDisk loads the snapshot of a cold replica, and applies its log. It must not be called twice. After an error, the replica
// must be opened again.
func (r *Replica) WakeFromDisk() error {
	c := r.coldLog
	c.waking.Store(true)
	defer c.waking.Store(false)
	r.fetcher.storing <- struct{}{} // a fetch gives up when it sees waking
	defer func() { <-r.fetcher.storing }()
	seed, err := loadDormancy(r.store)
	if err != nil {
		return err
	}
	if seed != nil {
		return ErrSeeded
	}
	return c.wake()
}

// wake loads the state. It begins again if Raft installs a snapshot meanwhile.
func (c *coldLog) wake() error {
	for {
		c.mu.Lock()
		installs := c.installs
		c.mu.Unlock()
		err := c.replayOwnFiles(installs)
		if err == nil || c.ctx.Err() != nil || !c.installedSince(installs) {
			return err
		}
	}
}

func (c *coldLog) installedSince(installs int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.installs != installs
}

func (c *coldLog) replayOwnFiles(installs int) error {
	applied, err := c.loadOwnSnapshot()
	if err != nil {
		return err
	}
	for {
		skipped, err := c.endWakeAt(applied, installs)
		if err != nil || skipped == applied {
			return err
		}
		if err := c.applyOwnLog(applied+1, skipped); err != nil {
			return err
		}
		applied = skipped
	}
}

// loadOwnSnapshot returns the snapshot's index, or 0 if there is none.
func (c *coldLog) loadOwnSnapshot() (uint64, error) {
	state, index, bytes, err := c.OpenSnapshot()
	if err != nil || index == 0 {
		return 0, err
	}
	defer state.Close()
	c.large.Unload() // the state of an earlier try
	untilClosed := pacedReader{state, func(int) error { return c.ctx.Err() }}
	if err := c.machine.Restore(io.NopCloser(untilClosed)); err != nil {
		return 0, err
	}
	c.compactor.stateIndex.Store(c.machine.Applied())
	c.compactor.saved.Store(&savedSnapshot{index: index, bytes: bytes, state: c.stateBytes()})
	return index, nil
}

// endWakeAt returns the last entry that was skipped. If that is the applied one, the replica is awake from now on.
func (c *coldLog) endWakeAt(applied uint64, installs int) (skipped uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.installs != installs {
		return 0, errInstalled
	}
	if applied > c.skipped { // Raft has stored that snapshot, and is about to restore it
		c.installs++
		return 0, errInstalled
	}
	if applied == c.skipped {
		c.steps = nil
		c.dormant.Store(nil)
		c.cold.Store(false)
		c.woken()
	}
	return c.skipped, nil
}

// applyOwnLog applies the entries that Raft would pass to the machine.
func (c *coldLog) applyOwnLog(first, last uint64) error {
	for index := first; index <= last; index++ {
		if err := c.ctx.Err(); err != nil {
			return err
		}
		entry := new(raft.Log)
		if err := c.logs.GetLog(index, entry); err != nil {
			return err
		}
		if entry.Type != raft.LogCommand && entry.Type != raft.LogConfiguration {
			continue
		}
		result := c.machine.ApplyBatch([]*raft.Log{entry})[0]
		if err, halted := result.(error); halted {
			return err
		}
	}
	return nil
}
