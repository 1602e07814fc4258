package cacheaside

import (
	"context"
	"sync"
	"time"
)

// sharedReads are the reads of a near cache that are under way. Callers of the same key wait for one.
type sharedReads struct {
	mu    sync.Mutex
	byKey map[string]*sharedRead
}

type sharedRead struct {
	began   time.Time
	callers int                // that wait
	cancel  context.CancelFunc // once nobody waits
	done    chan struct{}
	outcome Outcome
}

// await returns the answer of read, or of another caller's that is at most age old. read ends when all its callers have left.
func (s *sharedReads) await(ctx context.Context, key string, age time.Duration, read func(context.Context) (Entry, error)) (Entry, error) {
	r := s.join(ctx, key, age, read)
	defer s.leave(key, r)
	select {
	case <-r.done:
		return r.outcome.Entry, r.outcome.Err
	case <-ctx.Done():
		return Entry{}, GaveUp(ctx)
	}
}

func (s *sharedReads) join(ctx context.Context, key string, age time.Duration, read func(context.Context) (Entry, error)) *sharedRead {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.byKey[key]
	if r == nil || time.Since(r.began) > age {
		reading, cancel := context.WithCancel(context.WithoutCancel(ctx))
		r = &sharedRead{began: time.Now(), cancel: cancel, done: make(chan struct{})}
		if s.byKey == nil {
			s.byKey = map[string]*sharedRead{}
		}
		s.byKey[key] = r
		go func() {
			r.outcome.Entry, r.outcome.Err = read(reading)
			s.finish(key, r)
		}()
	}
	r.callers++
	return r
}

func (s *sharedReads) finish(key string, r *sharedRead) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(key, r)
	close(r.done)
}

func (s *sharedReads) leave(key string, r *sharedRead) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.callers--
	if r.callers == 0 {
		r.cancel()
		s.removeLocked(key, r)
	}
}

// detach makes later callers of a key read it again.
func (s *sharedReads) detach(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byKey, key)
}

func (s *sharedReads) detachAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.byKey)
}

func (s *sharedReads) removeLocked(key string, r *sharedRead) {
	if s.byKey[key] == r {
		delete(s.byKey, key)
	}
}
