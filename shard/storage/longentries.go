package storage

import (
	"bytes"
	"unsafe"
	"weak"

	"github.com/hashicorp/raft"
)

// longEntryBytes is the length from which an entry may not fit into the cache.
const longEntryBytes = 1 << 20

// longEntries finds the last long entries while they are still in memory, and keeps none of them there. So the state machine and the
// connections to the followers share one copy, where each would read its own from the disk.
type longEntries struct {
	recent [4]longEntry // by index
}

type longEntry struct {
	head   raft.Log // without its data
	data   weak.Pointer[byte]
	length int
}

func (l *longEntries) at(index uint64) *longEntry { return &l.recent[index%uint64(len(l.recent))] }

// note does nothing for a short entry.
func (l *longEntries) note(entry *raft.Log) {
	if len(entry.Data) < longEntryBytes {
		return
	}
	long := longEntry{head: *entry, data: weak.Make(&entry.Data[0]), length: len(entry.Data)}
	long.head.Data = nil
	long.head.Extensions = bytes.Clone(entry.Extensions) // it may lie in the memory of the data
	*l.at(entry.Index) = long
}

// command returns the term of a long command, even if its data has left the memory.
func (l *longEntries) command(index uint64) (term uint64, ok bool) {
	long := l.at(index)
	return long.head.Term, long.length > 0 && long.head.Index == index && long.head.Type == raft.LogCommand
}

func (l *longEntries) lookup(index uint64, entry *raft.Log) bool {
	long := l.at(index)
	data := long.data.Value()
	if data == nil || long.head.Index != index {
		return false
	}
	*entry = long.head
	entry.Data = unsafe.Slice(data, long.length)
	return true
}
