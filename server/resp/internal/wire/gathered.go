package wire

import (
	"bytes"
	"fmt"
	"os"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// A list can be longer than a reply in memory may be. Its elements then wait in a temporary file, as a long value does (spool.go).

// gatheredInMemory is the size beyond which a list moves to a file, in bytes.
const gatheredInMemory = 16 << 20

// Gathered is the elements of a list whose length is known only at the end. It must be released.
type Gathered struct {
	Reply     // the elements behind those in the file
	n     int // all elements

	maySpill bool
	file     *os.File
	parts    []int // their sizes in the file. Each has whole elements
	size     int   // of the file
	granted  int   // bytes for which the disk had room
}

// Gather returns an empty list for r.
func (r *Reply) Gather() *Gathered {
	return &Gathered{
		Reply:    Reply{Proto: r.Proto, Most: r.Most, Memory: budget.Part{Account: r.Memory.Account}},
		maySpill: (r.MaySpool || r.MaySpoolLists) && r.Most >= MaxReply,
	}
}

// Len returns the number of elements.
func (l *Gathered) Len() int { return l.n }

// Add appends the wanted elements of all.
func (l *Gathered) Add(all [][]byte, wanted func([]byte) bool) {
	for _, v := range all {
		if wanted(v) {
			l.Bulk(v)
			l.Added(1)
		}
	}
}

// Added counts n elements that the caller has appended.
func (l *Gathered) Added(n int) {
	l.n += n
	if len(l.B) >= gatheredInMemory || l.file != nil && len(l.B) >= spoolWindow {
		l.spill()
	}
}

// CutHead removes the head of an array that the caller has appended at a position, and keeps its elements.
func (l *Gathered) CutHead(at int) {
	_, elements, _ := bytes.Cut(l.B[at:], []byte("\n"))
	l.B = append(l.B[:at], elements...)
}

// spill moves the elements to the file. A node without room for one keeps them in memory, within the limit of a reply.
func (l *Gathered) spill() {
	if !l.maySpill || l.Over || len(l.B) == 0 {
		return
	}
	err := l.reserveDisk(l.size + len(l.B))
	if l.file == nil {
		l.maySpill = false
		return
	}
	if err == nil {
		_, err = l.file.Write(l.B)
	}
	if err != nil {
		l.Over = true
		l.diskFailure = err
		return
	}
	l.parts = append(l.parts, len(l.B))
	l.size += len(l.B)
	l.B = reuse.Empty(l.B)
	l.long = 0
}

// reserveDisk asks the node again whenever the list has doubled.
func (l *Gathered) reserveDisk(size int) error {
	if size <= l.granted {
		return nil
	}
	file, err := l.Memory.Account.TempFile(2 * size)
	if err != nil {
		return err
	}
	l.granted = 2 * size
	if l.file != nil {
		return file.Close()
	}
	l.file = file
	return nil
}

// Release returns the memory, and closes the file unless a reply has taken it.
func (l *Gathered) Release() {
	l.Memory.Set(0)
	if l.file != nil {
		_ = l.file.Close() // nobody needs its bytes
	}
}

// Gathered appends a complete list as an array.
func (r *Reply) Gathered(l *Gathered) {
	r.Array(l.n)
	r.Elements(l)
}

// Elements appends a complete list behind its head.
func (r *Reply) Elements(l *Gathered) {
	if l.file != nil {
		l.spill()
	}
	r.long = min(r.long+l.long, MaxLongValues)
	switch {
	case r.Over:
	case l.Over:
		r.Over = true
		r.shortage = l.shortage
		r.diskFailure = l.diskFailure
	case l.file != nil && r.files >= maxSpooled:
		r.Over = true
	case l.file != nil:
		r.spooled = append(r.spooled, spooledValue{at: len(r.B), size: l.size, file: l.file, parts: l.parts})
		r.files++
		l.file = nil
	case r.Fits(len(l.B)):
		r.B = append(r.B, l.B...)
	}
}

// SpooledBytes returns the size of the list in a file with which the reply ends, or 0.
func (r *Reply) SpooledBytes() int {
	if !r.Spools() {
		return 0
	}
	return r.spooled[0].size
}

// NextPart replaces B by the next elements of that list.
func (r *Reply) NextPart() error {
	list := &r.spooled[0]
	size := list.parts[0]
	r.B = reuse.Empty(r.B)
	if size > cap(r.B) {
		grown := r.grow(size)
		if !grown {
			return r.Overflow()
		}
	}
	r.B = r.B[:size]
	if _, err := list.file.ReadAt(r.B, int64(list.read)); err != nil {
		return fmt.Errorf("read the temporary file of a long list: %w", err)
	}
	list.parts = list.parts[1:]
	list.read += size
	return nil
}
