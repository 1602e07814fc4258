// Package tempfile holds data that waits on disk.
//
// # Invariants
//
//   - A file loses its name at once, so a killed process leaves no values behind. Where the system does not allow that, Close removes it.
//   - Only the process's user can read it.
package tempfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// File is a temporary file without a name. Close it.
type File struct {
	*os.File
	named bool // the system does not remove open files
}

// Create takes the arguments of [os.CreateTemp].
func Create(dir, pattern string) (*File, error) {
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	err = os.Remove(file.Name())
	return &File{File: file, named: err != nil}, nil
}

// Close frees the file's space.
func (f *File) Close() error {
	err := f.File.Close()
	if f.named {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return err
}

// Spool is a file that only grows. Any number of goroutines may read it while none appends. Close it.
type Spool struct {
	file   *File
	buffer *bufio.Writer
	size   int64
	close  func() error
}

// Extent is a range of bytes in a spool.
type Extent struct{ Offset, Size int64 }

// NewSpool takes over an empty file.
func NewSpool(file *File) *Spool {
	return &Spool{file: file, buffer: bufio.NewWriterSize(file, 256<<10), close: sync.OnceValue(file.Close)}
}

// Append adds bytes, which can be read after [Spool.Flush]. That also reports a failure.
func (s *Spool) Append(b []byte) Extent {
	_, _ = s.buffer.Write(b) // the buffer keeps its first error
	at := Extent{Offset: s.size, Size: int64(len(b))}
	s.size += at.Size
	return at
}

// Size returns how many bytes were appended.
func (s *Spool) Size() int64 { return s.size }

// Flush writes what was appended. After a failure, it fails for good.
func (s *Spool) Flush() error {
	if err := s.buffer.Flush(); err != nil {
		return fmt.Errorf("%w; set TMPDIR to a directory with more room", err)
	}
	return nil
}

// Section returns a reader of an extent.
func (s *Spool) Section(at Extent) *io.SectionReader {
	return io.NewSectionReader(s.file, at.Offset, at.Size)
}

// Read returns the bytes of an extent.
func (s *Spool) Read(at Extent) ([]byte, error) {
	b := make([]byte, at.Size)
	if _, err := s.file.ReadAt(b, at.Offset); err != nil {
		return nil, fmt.Errorf("reading a temporary file: %w", err)
	}
	return b, nil
}

// Close drops all bytes. It may be called again.
func (s *Spool) Close() error { return s.close() }
