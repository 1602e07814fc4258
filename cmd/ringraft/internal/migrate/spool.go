package migrate

import (
	"errors"
	"fmt"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

const (
	segmentBytes = 64 << 20
	maxSegments  = 1 << 14
)

// spool is a pipe through temporary files. A master drops a replica that reads slowly, so the follower takes all at once.
type spool struct {
	mu       sync.Mutex
	changed  sync.Cond
	segments []*segment
	err      error // for the reader, after the last byte
}

type segment struct {
	file          *tempfile.File
	read, written int64
}

func newSpool() *spool {
	s := new(spool)
	s.changed.L = &s.mu
	return s
}

func (s *spool) Write(b []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Signal()
	last, err := s.lastLocked()
	if err == nil {
		n, err = last.file.WriteAt(b, last.written)
		last.written += int64(n)
	}
	if err != nil {
		return n, fmt.Errorf("keeping what the source has sent: %v; set $TMPDIR to a directory with room for its dump", err)
	}
	return n, nil
}

func (s *spool) lastLocked() (*segment, error) {
	switch n := len(s.segments); {
	case n > 0 && s.segments[n-1].written < segmentBytes:
		return s.segments[n-1], nil
	case n == maxSegments:
		return nil, errors.New("the cluster is 1 TiB behind")
	}
	file, err := tempfile.Create("", "ringraft-spool-")
	if err != nil {
		return nil, err
	}
	s.segments = append(s.segments, &segment{file: file})
	return s.segments[len(s.segments)-1], nil
}

func (s *spool) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.segments) == 0 || s.segments[0].read == s.segments[0].written {
		if s.err != nil {
			return 0, s.err
		}
		s.changed.Wait()
	}
	first := s.segments[0]
	n, err := first.file.ReadAt(b[:min(int64(len(b)), first.written-first.read)], first.read)
	if first.read += int64(n); first.read == first.written && first.written >= segmentBytes {
		s.segments, err = s.segments[1:], first.file.Close()
	}
	return n, err
}

// preview reads a spool from its first byte, and consumes nothing. The spool's reader must wait meanwhile, within the first segment.
type preview struct {
	spool   *spool
	segment int
	offset  int64
}

func (p *preview) Read(b []byte) (int, error) {
	s := p.spool
	s.mu.Lock()
	defer s.mu.Unlock()
	for p.segment == len(s.segments) || p.offset == s.segments[p.segment].written {
		if s.err != nil {
			return 0, s.err
		}
		s.changed.Wait()
	}
	current := s.segments[p.segment]
	n, err := current.file.ReadAt(b[:min(int64(len(b)), current.written-p.offset)], p.offset)
	p.offset += int64(n)
	if p.offset == current.written && current.written >= segmentBytes {
		p.segment++
		p.offset = 0
	}
	return n, err
}

// end must follow the last Write.
func (s *spool) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	s.changed.Signal()
}

// free drops what was not read.
func (s *spool) free() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, segment := range s.segments {
		_ = segment.file.Close() // its bytes are not needed
	}
	s.segments = nil
}
