package consensus

import (
	"slices"

	"github.com/hashicorp/raft"
)

// This file delays the removal of entries at the end of a log until the next append.
//
// If a follower's entries conflict with the leader's, Raft removes them and then stores the
// leader's. The second write may fail, for example on a disk that is full for a moment. Raft then
// still believes that the removed entries are there. It never finds the index where the two logs
// agree, and the leader sends one snapshot after another. So readers still see the removed entries
// until the next append.
//
// Only Raft's main loop appends entries or removes them at the end. Meanwhile other goroutines read
// entries, and remove them at the beginning. Nobody waits for a write.

// tail is a list of entries that readers see after those in the store. The store does not have
// them: they were removed, or aheadLogs has not written them yet. A tail is never changed. nil
// means that there is none.
type tail []*raft.Log

func (t tail) last() uint64 { return t[len(t)-1].Index }

func (t tail) after(index uint64) tail {
	i := slices.IndexFunc(t, func(entry *raft.Log) bool { return entry.Index > index })
	if i < 0 {
		return nil
	}
	return t[i:]
}

// before returns the entries before index. There are none if the tail ends before it.
func (t tail) before(index uint64) tail {
	if t == nil || t.last()+1 < index {
		return nil
	}
	return t[:len(t)-len(t.after(index-1))]
}

func (l *aheadLogs) shown() tail {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail
}

// forgetLocked removes the entries up to an index from the tail.
func (l *aheadLogs) forgetLocked(index uint64) {
	l.tail = l.tail.after(index)
	l.ahead = l.ahead && l.tail != nil
	l.changed.Broadcast()
}

// FirstIndex returns the index of the first entry, or 0 if the log is empty.
func (l *aheadLogs) FirstIndex() (uint64, error) {
	t := l.shown()
	first, err := l.LogStore.FirstIndex()
	if first == 0 && t != nil {
		first = t[0].Index
	}
	return first, err
}

// LastIndex returns the index of the last entry, or 0 if the log is empty.
func (l *aheadLogs) LastIndex() (uint64, error) {
	if t := l.shown(); t != nil {
		return t.last(), nil
	}
	return l.LogStore.LastIndex()
}

// GetLog reads an entry.
func (l *aheadLogs) GetLog(index uint64, out *raft.Log) error {
	t := l.shown()
	if t == nil || index < t[0].Index {
		return l.LogStore.GetLog(index, out)
	}
	if index > t.last() {
		return raft.ErrLogNotFound
	}
	*out = *t[index-t[0].Index]
	return nil
}

// DeleteRange removes entries. Entries at the end stay readable until the next append. Entries that
// the disk does not have yet are written first.
func (l *aheadLogs) DeleteRange(from, to uint64) error {
	if t := l.unwritten(); t != nil && t[0].Index <= to {
		if err := l.writeTail(); err != nil {
			return err
		}
	}
	first, err := l.LogStore.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	switch {
	case to < last:
		// The last entry of the snapshot stays. Once there is a newer snapshot, only the log has the entry's term, without which Raft
		// cannot send the entries behind it.
		return l.shorten(max(from, first), to-1, last)
	case from <= first:
		return l.drop(from, to)
	}
	return l.cut(from)
}

// shortenStep is how many entries are removed at once. Appends wait meanwhile, and the store needs memory for each entry.
const shortenStep = 1 << 15

// shorten removes the entries up to an index after a snapshot, unless a replica or the archive needs them. first and last are the bounds
// of the log.
func (l *aheadLogs) shorten(first, to, last uint64) error {
	needless := to
	if !l.exceedsMemory() && !l.diskFull() {
		to = l.transfers.spare(to, last)
		to = l.stragglers.spare(l, first, to, last)
		to = l.retention.spare(l, first, to)
	}
	l.spared.Store(to < needless && first <= needless)
	for from := first; from <= to; from += shortenStep {
		if err := l.drop(from, min(from+shortenStep-1, to)); err != nil {
			return err
		}
	}
	return nil
}

// cut removes the entries from an index on from the store, and keeps them as the tail.
func (l *aheadLogs) cut(from uint64) error {
	last, err := l.LogStore.LastIndex()
	if err != nil || from > last {
		return err
	}
	var removed tail
	for i := from; i <= last; i++ {
		entry := new(raft.Log)
		if err := l.LogStore.GetLog(i, entry); err != nil {
			return err
		}
		removed = append(removed, entry)
	}
	before := l.shown()
	l.show(append(removed, before...))
	if err := l.LogStore.DeleteRange(from, last); err != nil {
		l.show(before)
		return err
	}
	return nil
}

// show replaces the tail by removed entries.
func (l *aheadLogs) show(removed tail) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail = removed
}

// drop removes entries at the beginning, or all.
func (l *aheadLogs) drop(from, to uint64) error {
	last, err := l.LogStore.LastIndex()
	if err != nil {
		return err
	}
	if from <= last {
		if err := l.LogStore.DeleteRange(from, min(to, last)); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forgetLocked(to)
	return nil
}
