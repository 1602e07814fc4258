package undo

import (
	"bufio"
	"fmt"
	"os"
	"sync"

	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// spool is a temporary file that only grows. Any number of goroutines may read it while none appends.
type spool struct {
	file   *os.File
	buffer *bufio.Writer
	size   int64
	close  func() error
}

// extent is a range of bytes in a spool.
type extent struct{ offset, size int64 }

// newSpool unlinks the file at once where the system allows it, so that a killed process leaves no values behind.
func newSpool(guard *headroom.Guard) (*spool, error) {
	file, err := guard.CreateTemp("ringraft-undo-")
	if err != nil {
		return nil, unwritable(err)
	}
	unlinkErr := os.Remove(file.Name())
	s := &spool{file: file, buffer: bufio.NewWriterSize(file, 256<<10)}
	s.close = sync.OnceValue(func() error {
		if unlinkErr != nil {
			defer os.Remove(file.Name())
		}
		return file.Close()
	})
	return s, nil
}

func unwritable(err error) error {
	return fmt.Errorf("writing the plan: %w; set TMPDIR to a directory with room for the keys", err)
}

// append adds bytes, which can be read after flush. That also reports a failure.
func (s *spool) append(b []byte) extent {
	_, _ = s.buffer.Write(b) // the buffer keeps its first error
	at := extent{s.size, int64(len(b))}
	s.size += at.size
	return at
}

func (s *spool) flush() error {
	if err := s.buffer.Flush(); err != nil {
		return unwritable(err)
	}
	return nil
}

func (s *spool) read(at extent) ([]byte, error) {
	b := make([]byte, at.size)
	if _, err := s.file.ReadAt(b, at.offset); err != nil {
		return nil, fmt.Errorf("reading the plan: %w", err)
	}
	return b, nil
}
