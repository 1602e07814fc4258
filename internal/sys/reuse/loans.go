package reuse

import (
	"slices"
	"sync"
)

// Loans is for an owner whose memory may change at some moment, but seldom does. It lends copies, and overwrites all of them at that
// moment. Use it only if [Poisoning] is set. The zero value works, and any goroutine may use it.
type Loans struct {
	mu     sync.Mutex
	copies [][]byte
}

// maxLoans bounds the memory of an owner that never recalls. Beyond it, the older half of the copies stays valid.
const maxLoans = 1024

// Lend returns a copy of b that is valid until Recall.
func (l *Loans) Lend(b []byte) []byte {
	lent := slices.Clip(slices.Clone(b))
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.copies) == maxLoans {
		l.copies = slices.Delete(l.copies, 0, maxLoans/2)
	}
	l.copies = append(l.copies, lent)
	return lent
}

// Recall overwrites the copies.
func (l *Loans) Recall() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lent := range l.copies {
		overwrite(lent)
	}
	clear(l.copies)
	l.copies = l.copies[:0]
}
