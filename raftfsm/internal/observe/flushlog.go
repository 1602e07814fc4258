package observe

import "slices"

// maxFlushes is how many flushes a replica remembers.
const maxFlushes = 256

// Flush describes an op.Flush or an op.NoteFlush in a group's log.
type Flush struct {
	Index     uint64
	Databases uint16 // as in op.Flush
	KeyByKey  bool   // it is an op.NoteFlush, so some keys may stay
	// Keys has how many keys each of the databases had, from database 0 or from HighDatabase on. It is nil if that is not known, and
	// for a flush of all databases that meets keys in high ones.
	Keys         []int64
	HighDatabase int // as in op.Flush
}

// FlushLog has the last flushes, for the archive.
type FlushLog struct {
	flushes   []Flush // all behind the index forgotten, in their order
	forgotten uint64
}

// Add notes a flush.
func (l *FlushLog) Add(flush Flush) {
	if len(l.flushes) == maxFlushes {
		l.forgotten = l.flushes[0].Index
		l.flushes = l.flushes[1:]
	}
	l.flushes = append(l.flushes, flush)
}

// Behind returns all flushes behind an index. That index is at least after.
func (l *FlushLog) Behind(after uint64) (flushes []Flush, behind uint64) {
	behind = max(after, l.forgotten)
	return slices.DeleteFunc(slices.Clone(l.flushes), func(flush Flush) bool { return flush.Index <= behind }), behind
}
