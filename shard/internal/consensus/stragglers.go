package consensus

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A straggler is a replica that is down, or lacks entries that a snapshot has replaced. Sending it these entries costs less than sending
// the state, as long as they are smaller. So the log keeps that many bytes. Followers do so too, since they may lead when it returns.

const (
	// trimPause is the time between two looks at whether older entries are still needed.
	trimPause = 10 * time.Second
	// shortTrimPause takes its place on a short disk. The free space shows a removal by then.
	shortTrimPause = time.Second
	// sizeSamples is how many entries are read to estimate the size of a log that does not know it.
	sizeSamples = 4096
)

// stragglers decides which entries a log keeps for them.
type stragglers struct {
	most       func() logSize           // of the whole log; nil keeps nothing
	entryBytes func(index uint64) int64 // or 0 if the entry must be read for that
	from       atomic.Uint64            // the first entry that one of them needs; 0 if that is unknown
}

type logSize struct {
	bytes   int64
	entries uint64
}

// spare returns up to which index entries may be removed, at most to. first and last are the bounds of the log.
func (s *stragglers) spare(logs raft.LogStore, first, to, last uint64) uint64 {
	if s.most == nil {
		return to
	}
	most := s.most()
	from := max(s.from.Load(), first, last-min(most.entries, last)+1)
	if from > to {
		return to
	}
	bytesOf, step := s.entryBytes, uint64(1)
	if s.entryBytes(last) == 0 {
		bytesOf = func(index uint64) int64 { return readEntryBytes(logs, index) }
		step += (last - from) / sizeSamples
	}
	removable := last
	for left := most.bytes; removable >= from && left > 0; {
		left -= bytesOf(removable) * int64(step)
		removable -= min(step, removable-from+1)
	}
	return min(removable, to)
}

func readEntryBytes(logs raft.LogStore, index uint64) int64 {
	var entry raft.Log
	_ = logs.GetLog(index, &entry) // whoever needs the entry reports the error
	return int64(len(entry.Data)) + entryOverhead
}

// logForStragglers is zero if the node limits its logs by a number of entries, as one does that has them in memory. It stays below the
// memory for the logs' indexes, at which all older entries would be removed.
func (c *compactor) logForStragglers() logSize {
	if c.host.cfg.SnapshotAfter != 0 || c.host.disk.short.Load() {
		return logSize{}
	}
	most := logSize{bytes: c.stateSize(), entries: math.MaxUint64}
	if limit := c.host.cfg.LogMemory / indexEntryBytes; limit > 0 {
		most.entries = uint64(limit-limit/8) / uint64(max(c.host.replicas.large(), 1))
	}
	return most
}

// findStragglers asks the other replicas which entries they need.
func (c *compactor) findStragglers() {
	if c.logForStragglers().bytes == 0 {
		return
	}
	from := uint64(math.MaxUint64)
	for _, other := range c.askOthers() {
		from = min(from, other.Committed)
	}
	c.logs.stragglers.from.Store(from)
}

// trimLog removes older entries that nobody needs any more, without a new snapshot. They would slow down the next start, and take room
// that a short disk needs. It looks once after the start, since the last process may have kept some. Only maintain calls it.
func (c *compactor) trimLog() {
	saved := c.saved.Load()
	settled := c.replica.Cold() || c.replica.CaughtUp() && c.replica.Dormant() == nil
	if saved == nil || c.running.Load() || !settled {
		return
	}
	pause, trailing := trimPause, c.raft.ReloadableConfig().TrailingLogs
	short := c.host.disk.short.Load()
	if short {
		pause, trailing = shortTrimPause, leastTrailing
	}
	mayHaveOlder := c.trimmed.IsZero() || c.logs.spared.Load() || short
	if !mayHaveOlder || time.Since(c.trimmed) < pause {
		return
	}
	if time.Since(saved.ended) < shortTrimPause {
		return // the archive would lose its entries for room that the snapshot has just made
	}
	c.trimmed = time.Now()
	c.start(func() {
		if err := c.removeUpTo(saved.index, trailing); err != nil {
			c.log.Debug("old log entries cannot be removed now", "err", err) // the store reports a bad disk
		}
	})
}

// removeUpTo removes what Raft would remove after a snapshot at an index.
func (c *compactor) removeUpTo(index, trailing uint64) error {
	first, err := c.logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := c.logs.LastIndex()
	if err != nil || last <= trailing {
		return err
	}
	to := min(index, last-trailing)
	if to <= first {
		return nil
	}
	c.findStragglers()
	return c.logs.shorten(first, to-1, last)
}
