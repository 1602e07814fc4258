package budget

import (
	"os"
	"sync/atomic"
)

// Upload is a temporary file for a value that is still arriving. The value needs memory only once it is complete. So a slow client
// keeps none from others, and nothing is evicted for a request that is not known yet.
type Upload struct {
	*os.File
	Size int // of the whole value, in bytes
	all  *uploads
}

// uploads counts those of a budget.
type uploads struct{ files, bytes atomic.Int64 }

// NewUpload returns nil if the node has no file or no disk space for so many bytes. Otherwise Release must follow.
func (a *Account) NewUpload(size int) *Upload {
	if !a.hasNode() {
		return nil
	}
	b := a.node.budget
	u := &Upload{Size: size, all: &b.uploads}
	files := u.all.files.Add(1)
	bytes := u.all.bytes.Add(int64(size))
	if files <= int64(b.MaxUploads) {
		u.File, _ = b.Node.TempFile(bytes) // without one, the value stays in memory
	}
	if u.File == nil {
		u.Release()
		return nil
	}
	return u
}

// Release frees the file. It may be called again.
func (u *Upload) Release() {
	if u.all == nil {
		return
	}
	_ = u.Close() // nobody needs its bytes
	u.all.files.Add(-1)
	u.all.bytes.Add(-int64(u.Size))
	u.all = nil
}

// NeedsEviction reports whether n more bytes fit only after an eviction, even if no other request runs.
func (a *Account) NeedsEviction(n int) bool {
	if !a.hasNode() {
		return false
	}
	b := a.node.budget
	excess := b.Unreserved() + min(a.node.granted.Load(), a.Held()) + int64(n) - b.Limit()
	if excess <= 0 {
		return false
	}
	room := b.room()
	return excess > room.Spare && room.Evictable > 0
}

// Contended reports whether other requests wait for memory, or whether requests have memory that records may need.
func (a *Account) Contended() bool {
	if a == nil {
		return false
	}
	for _, s := range a.seats() {
		if s != nil && s.budget.contended() {
			return true
		}
	}
	return false
}

func (b *Budget) contended() bool { return b.Waiting() > 0 || b.Lent() > 0 && b.room().Evictable > 0 }
