package storage

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// entryOverhead is what a cached entry costs beside its bytes. It also bounds the
// number of entries.
const entryOverhead = 128

// cacheShares divides the memory for cached entries equally among a node's open logs.
type cacheShares struct {
	total int // bytes
	open  atomic.Int64
}

func (s *cacheShares) each() int { return s.total / int(s.open.Load()) }

// cachedLogs keeps the newest entries of a log in memory, up to its share of bytes:
// Raft reads each of them back to send and to apply it. Data is shared with the
// readers, who must not change it. A share that became smaller is kept to from the next
// entry on.
type cachedLogs struct {
	logStore
	shares *cacheShares

	mu      sync.RWMutex
	entries []raft.Log // contiguous; the last one is the log's last, or there is none
	bytes   int
	long    longEntries
	deletes uint64 // grows before and after entries are deleted
}

func newCachedLogs(logs logStore, shares *cacheShares) *cachedLogs {
	shares.open.Add(1)
	return &cachedLogs{logStore: logs, shares: shares}
}

// Close gives the share back. It must be called once, and leaves the log open.
func (c *cachedLogs) Close() error {
	c.shares.open.Add(-1)
	return nil
}

func (c *cachedLogs) GetLog(index uint64, entry *raft.Log) error {
	found, deletes := c.lookup(index, entry)
	if found {
		return nil
	}
	err := c.logStore.GetLog(index, entry)
	if err != nil || len(entry.Data) < longEntryBytes {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.deletes == deletes { // otherwise the log may have another entry there
		c.long.note(entry)
	}
	return nil
}

func (c *cachedLogs) lookup(index uint64, entry *raft.Log) (found bool, deletes uint64) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	// An index below the first wraps round to a large number.
	if len(c.entries) == 0 || index-c.entries[0].Index >= uint64(len(c.entries)) {
		return c.long.lookup(index, entry), c.deletes
	}
	*entry = c.entries[index-c.entries[0].Index]
	return true, c.deletes
}

func (c *cachedLogs) longCommand(index uint64) (term uint64, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.long.command(index)
}

func (c *cachedLogs) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

// StoreLogs caches only what the log has taken.
func (c *cachedLogs) StoreLogs(entries []*raft.Log) error {
	if err := c.logStore.StoreLogs(entries); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		c.entries = append(c.entries, *e) // Raft's pointer keeps the future of the proposal alive
		c.bytes += cost(e)
		c.long.note(e)
	}
	n, limit := 0, c.shares.each()
	for ; c.bytes > limit; n++ {
		c.bytes -= cost(&c.entries[n])
	}
	clear(c.entries[:n]) // lets their memory go
	c.entries = c.entries[n:]
	return nil
}

// DeleteRange forgets first, so that nothing deleted is ever found here. If it deletes a cached
// entry, it forgets all: that is rare.
func (c *cachedLogs) DeleteRange(min, max uint64) error {
	c.mu.Lock()
	if len(c.entries) > 0 && max >= c.entries[0].Index {
		c.entries, c.bytes = nil, 0
	}
	c.mu.Unlock()
	c.forgetLong()
	defer c.forgetLong() // a reader may have noted one meanwhile
	return c.logStore.DeleteRange(min, max)
}

func (c *cachedLogs) forgetLong() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.long = longEntries{}
	c.deletes++
}

func cost(e *raft.Log) int { return len(e.Data) + len(e.Extensions) + entryOverhead }
