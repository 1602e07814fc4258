package sharedlog

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	tmpEnd = ".tmp"
	// zeroPiece is the size of one write of zeros.
	zeroPiece = 16 << 10
)

// spares makes segments ahead of their use, so that the writer does not wait for them.
// Syncs of a file are fastest where its blocks were all written to before.
type spares struct {
	disk disk
	size int64 // bytes of a segment, if nothing larger must fit
	log  *slog.Logger
	wake tasks.Signal // one was taken
	pace pace

	retired retired

	mu    sync.Mutex // held while a segment is made
	next  uint32     // the number of the next segment
	ready *segment   // or nil
}

func newSpares(d disk, size int64, log *slog.Logger, quit <-chan struct{}) *spares {
	return &spares{
		disk: d, size: size, log: log, next: 1, wake: tasks.NewSignal(),
		pace:    pace{quit: quit, changed: tasks.NewSignal()},
		retired: retired{disk: d, size: size},
	}
}

// adopt takes over the files that are not in use any more, and numbers new ones behind
// all of them.
func (s *spares) adopt(all []*found) error {
	var errs []error
	for _, f := range all {
		s.next = f.number + 1
		if f.file == nil {
			continue
		}
		errs = append(errs, s.retire(&segment{number: f.number, size: f.size, file: f.file}))
		f.file = nil
	}
	return errors.Join(errs...)
}

// prepare makes the next segment, if there is none. The log runs it whenever one was taken.
func (s *spares) prepare() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ready != nil {
		return
	}
	var err error
	if s.ready, err = s.make(s.size); err != nil {
		s.log.Warn("the log's next segment cannot be created in advance; check the disk", "err", err)
	}
}

// take returns an unused segment of at least size bytes, and has the next one made.
func (s *spares) take(size int64) (seg *segment, err error) {
	s.pace.setAwaited(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.pace.setAwaited(false)
	seg, s.ready = s.ready, nil
	if seg != nil && seg.size < size {
		if err := s.retire(seg); err != nil { // segments are used in the order of their numbers
			return nil, err
		}
		seg = nil
	}
	if seg == nil {
		if seg, err = s.make(max(size, s.size)); err != nil {
			return nil, err // there is no room for another one either
		}
	}
	s.wake.Send()
	return seg, nil
}

// retire takes a segment back that nobody needs. The compactor deletes the files that are too many.
func (s *spares) retire(seg *segment) error {
	err := seg.file.Close()
	if err == nil && seg.size == s.size {
		s.retired.add(segmentName(seg.number))
		return nil
	}
	return errors.Join(err, s.disk.remove(segmentName(seg.number)))
}

// make returns a segment whose file is on disk, name and all. A number is used once,
// even if this fails.
func (s *spares) make(size int64) (*segment, error) {
	seg := &segment{number: s.next, size: size}
	s.next++
	name := segmentName(seg.number)
	made, err := s.blank(seg)
	if err != nil {
		return nil, fmt.Errorf("make %s: %w", name, err)
	}
	if err := s.place(made, name); err != nil {
		return nil, errors.Join(fmt.Errorf("make %s: %w", name, err), seg.file.Close())
	}
	seg.file.uncache() // see pageBytes
	return seg, nil
}

// place gives a file its name for good, or removes it.
func (s *spares) place(file, name string) error {
	if err := s.disk.rename(file, name); err != nil {
		return errors.Join(err, s.disk.remove(file))
	}
	if err := s.disk.sync(); err != nil {
		return errors.Join(err, s.disk.remove(name))
	}
	return nil
}

// blank opens a file for the segment, a retired one if there is one of its size. What
// such a file holds counts for nothing in a segment of another number.
func (s *spares) blank(seg *segment) (name string, err error) {
	if seg.size == s.size {
		name = s.retired.take()
	}
	if name != "" {
		seg.file, err = s.disk.open(name)
		return name, err
	}
	name = segmentName(seg.number) + tmpEnd
	if seg.file, err = s.disk.create(name); err != nil {
		return name, err
	}
	if err := s.zero(seg.file, seg.size); err != nil {
		return name, errors.Join(err, seg.file.Close(), s.disk.remove(name))
	}
	return name, nil
}

// zero fills a file with zeros and puts them on disk.
func (s *spares) zero(f file, size int64) error {
	if err := f.reserve(size); err != nil {
		return err
	}
	zeros := make([]byte, min(size, zeroPiece))
	for off := int64(0); off < size; off += zeroPiece {
		if _, err := f.WriteAt(zeros[:min(size-off, zeroPiece)], off); err != nil {
			return err
		}
		end := off + zeroPiece
		if end%zeroStep != 0 || end >= size || s.pace.urgent() {
			continue
		}
		if err := f.sync(); err != nil {
			return err
		}
		s.pace.pause(end)
	}
	return f.sync()
}

// close closes what was made. Nobody may make more.
func (s *spares) close() error {
	if s.ready == nil {
		return nil
	}
	return s.ready.file.Close()
}
