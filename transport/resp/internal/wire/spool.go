package wire

import (
	"bytes"
	"errors"
	"io"
	"os"
)

// A stored value can be longer than the memory that a full node has left. Its reply then waits in a temporary file. So the reply shows one
// version of the value, and no write waits for a client that reads slowly.

// spoolWindow is how many bytes of such a value are in memory at a time.
const spoolWindow = 4 << 20

// maxSpooled is how many files a reply may have.
const maxSpooled = MaxLongValues / gatheredInMemory

// spooledValue is missing in Reply.B.
type spooledValue struct {
	at   int // its position there
	size int
	file *os.File

	// Of a list, see NextPart.
	parts []int
	read  int
}

// spool appends a long string through a file, unless it belongs into memory. fill copies its bytes from a position on.
func (r *Reply) spool(size int, fill func(at int, into []byte)) (handled bool) {
	if !r.MaySpool || r.Over || r.Most < MaxReply || r.long+size > MaxLongValues {
		return false
	}
	file := r.Memory.Account.FileFor(size)
	if file == nil {
		return false
	}
	r.shortage = r.Memory.Account.Await(spoolWindow)
	if r.shortage != nil {
		r.Over = true
		_ = file.Close() // it is empty
		return true
	}
	window := make([]byte, spoolWindow)
	for at := 0; at < size; at += spoolWindow {
		part := window[:min(spoolWindow, size-at)]
		fill(at, part)
		if _, err := file.Write(part); err != nil {
			_ = file.Close() // eviction may still make room in memory
			return false
		}
	}
	r.head('$', int64(size))
	r.long += size
	r.spooled = append(r.spooled, spooledValue{at: len(r.B), size: size, file: file})
	r.B = append(r.B, "\r\n"...)
	return true
}

// Spools reports whether B lacks some values. The reply must then be sent as a [SpooledReply].
func (r *Reply) Spools() bool { return len(r.spooled) > 0 }

// Truncate drops what was appended since B had n bytes.
func (r *Reply) Truncate(n int) {
	r.B = r.B[:n]
	for last := len(r.spooled) - 1; last >= 0 && r.spooled[last].at > n; last-- {
		_ = r.spooled[last].file.Close() // nobody needs its bytes
		if r.spooled[last].parts == nil {
			r.long -= r.spooled[last].size
		}
		r.spooled = r.spooled[:last]
	}
}

// Release drops the reply, and returns its memory. It can be used again.
func (r *Reply) Release() {
	r.Truncate(0)
	r.Memory.Set(0)
	*r = Reply{Proto: r.Proto, Most: r.Most, Memory: r.Memory, MaySpool: r.MaySpool, MaySpoolLists: r.MaySpoolLists}
}

// SpooledReply is a whole reply with values in files. It must be closed.
type SpooledReply struct {
	io.Reader
	Size   int // bytes
	Memory int // what it counts as, in bytes. That bounds the number of files
	values []spooledValue
}

// TakeSpooled returns the reply that begins at a position of B, or nil if B has all of it. No earlier reply may lack a value.
func (r *Reply) TakeSpooled(from int) *SpooledReply {
	if !r.Spools() {
		return nil
	}
	s := &SpooledReply{Size: len(r.B) - from, Memory: cap(r.B) + spoolWindow, values: r.spooled}
	var parts []io.Reader
	for _, v := range r.spooled {
		parts = append(parts, bytes.NewReader(r.B[from:v.at]), io.NewSectionReader(v.file, 0, int64(v.size)))
		s.Size += v.size
		from = v.at
	}
	s.Reader = io.MultiReader(append(parts, bytes.NewReader(r.B[from:]))...)
	r.spooled = nil
	return s
}

// Close frees the files. s may be nil.
func (s *SpooledReply) Close() (err error) {
	if s == nil {
		return nil
	}
	for _, v := range s.values {
		err = errors.Join(err, v.file.Close())
	}
	return err
}
