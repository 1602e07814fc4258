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
	unread   position // it stays in the first segment, because Read drops each one at its end
	err      error    // for the reader, after the last byte
}

type segment struct {
	file    *tempfile.File
	written int64
}

// position is a place in a spool.
type position struct {
	segment int
	offset  int64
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
	n, err := s.readLocked(&s.unread, b)
	if s.unread.segment > 0 {
		err = s.segments[0].file.Close()
		s.segments = s.segments[1:]
		s.unread = position{}
	}
	return n, err
}

// readLocked waits for bytes at a position, and moves that behind them.
func (s *spool) readLocked(at *position, b []byte) (int, error) {
	for at.segment == len(s.segments) || at.offset == s.segments[at.segment].written {
		if s.err != nil {
			return 0, s.err
		}
		s.changed.Wait()
	}
	current := s.segments[at.segment]
	n, err := current.file.ReadAt(b[:min(int64(len(b)), current.written-at.offset)], at.offset)
	at.offset += int64(n)
	if at.offset == current.written && current.written >= segmentBytes {
		*at = position{segment: at.segment + 1}
	}
	return n, err
}

// preview reads a spool from its first byte, and consumes nothing. The spool's reader must wait meanwhile, within the first segment.
type preview struct {
	spool *spool
	at    position
}

func (p *preview) Read(b []byte) (int, error) {
	p.spool.mu.Lock()
	defer p.spool.mu.Unlock()
	return p.spool.readLocked(&p.at, b)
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
