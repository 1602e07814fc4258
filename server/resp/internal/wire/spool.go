package wire

import (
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
	text []byte // in place of a file, see apart.go

	read  int   // bytes
	parts []int // of a list, see NextPart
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
	r.files++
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
		r.drop(&r.spooled[last])
		r.spooled = r.spooled[:last]
	}
}

func (r *Reply) drop(v *spooledValue) {
	if v.file == nil {
		r.apart -= v.size
		v.text = nil
		return
	}
	_ = v.file.Close() // nobody needs its bytes
	r.files--
	if v.parts == nil {
		r.long -= v.size
	}
}

// Release drops the reply, and returns its memory. It can be used again.
func (r *Reply) Release() {
	r.Truncate(0)
	r.Memory.Set(0)
	*r = Reply{Proto: r.Proto, Most: r.Most, Memory: r.Memory, MaySpool: r.MaySpool, MaySpoolLists: r.MaySpoolLists}
}

// SpooledReply is a whole reply with values outside its text. It is read once, and must be closed.
type SpooledReply struct {
	Size   int // bytes
	Memory int // what it counts as, in bytes. That bounds the number of files

	text   []byte
	at     int            // of the next byte in text
	values []spooledValue // that were not read to their end
}

// TakeSpooled returns the reply that begins at a position of B, or nil if B has all of it. No earlier reply may lack a value.
func (r *Reply) TakeSpooled(from int) *SpooledReply {
	if !r.Spools() {
		return nil
	}
	s := &SpooledReply{Size: len(r.B) - from, Memory: cap(r.B) + r.apartMemory(), text: r.B, at: from, values: r.spooled}
	if r.files > 0 {
		s.Memory += spoolWindow
	}
	for _, v := range r.spooled {
		s.Size += v.size
	}
	r.spooled = nil
	r.files = 0
	r.apart = 0
	return s
}

// Read frees each value once it has returned all of it.
func (s *SpooledReply) Read(into []byte) (n int, err error) {
	end := len(s.text)
	if len(s.values) > 0 {
		end = s.values[0].at
	}
	switch {
	case s.at < end:
		n = copy(into, s.text[s.at:end])
		s.at += n
		return n, nil
	case len(s.values) == 0:
		return 0, io.EOF
	}
	v := &s.values[0]
	n, err = v.readNext(into)
	if v.read == v.size {
		err = v.close()
		s.values = s.values[1:]
	}
	return n, err
}

func (v *spooledValue) readNext(into []byte) (n int, err error) {
	into = into[:min(len(into), v.size-v.read)]
	if v.file == nil {
		n = copy(into, v.text[v.read:])
	} else {
		n, err = v.file.ReadAt(into, int64(v.read))
	}
	v.read += n
	return n, err
}

func (v *spooledValue) close() error {
	v.text = nil
	if v.file == nil {
		return nil
	}
	return v.file.Close()
}

// Close frees the files. s may be nil.
func (s *SpooledReply) Close() (err error) {
	if s == nil {
		return nil
	}
	for i := range s.values {
		err = errors.Join(err, s.values[i].close())
	}
	s.values = nil
	return err
}
