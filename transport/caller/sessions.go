package caller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// errNoSession means that a write has no number. Its group has too many sessions, or no memory for
// another one.
var errNoSession = errors.New("the group takes no more sessions")

// refusedFor is how long the caller waits after such a refusal before it asks for a session again.
const refusedFor = time.Second

// sessions are the sessions in which a caller writes to one group. The caller opens another session
// if no session has a free number. It forgets sessions that have ended. Sessions stay when the
// cluster map changes.
type sessions struct {
	group     uint64
	most      int         // the maximum number of sessions
	admission *writeQueue // nil within a node, where each connection has its own bound

	mu      sync.Mutex
	current []*session
	opening chan struct{} // closed when the new session is open; nil if none is being opened
	refused time.Time     // until this time, do not ask for a new session
}

// try returns a number if one is free.
func (s *sessions) try() (n number, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n = s.freeLocked()
	return n, n.session != nil
}

// take returns a number. It returns the zero number if the sessions have no free one, and no more
// sessions are allowed. If a new session is needed, one of the callers opens it, with open, and the
// others wait.
func (s *sessions) take(ctx context.Context, open func(context.Context) (uint64, error)) (number, error) {
	for {
		n, opening, mine, err := s.takeOrWait()
		switch {
		case err != nil || opening == nil:
			return n, err
		case mine:
			if err := s.open(ctx, open); err != nil {
				return number{}, err
			}
			continue
		}
		select {
		case <-opening:
		case <-ctx.Done():
			return number{}, fmt.Errorf("%w: waiting for a session: %w", op.ErrUnavailable, ctx.Err())
		}
	}
}

// takeOrWait returns a number, or a channel to wait for a new session. If mine is true, the caller
// must open it.
func (s *sessions) takeOrWait() (n number, opening chan struct{}, mine bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n = s.freeLocked(); n.session != nil {
		return n, nil, false, nil
	}
	if time.Now().Before(s.refused) {
		return n, nil, false, errNoSession
	}
	if len(s.current) >= s.most {
		return n, nil, false, nil
	}
	if mine = s.opening == nil; mine {
		s.opening = make(chan struct{})
	}
	return n, s.opening, mine, nil
}

// freeLocked returns a free number, or the zero number.
func (s *sessions) freeLocked() number {
	for i := 0; i < len(s.current); i++ {
		n, spent := s.current[i].next()
		switch {
		case n.session != nil:
			return n
		case spent:
			s.current = slices.Delete(s.current, i, i+1)
			i--
		}
	}
	return number{}
}

func (s *sessions) open(ctx context.Context, open func(context.Context) (uint64, error)) error {
	id, err := open(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.current = append(s.current, newSession(id))
	case errors.Is(err, errNoSession):
		s.refused = time.Now().Add(refusedFor)
	}
	close(s.opening)
	s.opening = nil
	return err
}

// retire removes the sessions whose writes all have their answers, and returns their ids.
func (s *sessions) retire() (ids []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = slices.DeleteFunc(s.current, func(x *session) bool {
		idle := x.idle()
		if idle {
			ids = append(ids, x.id)
		}
		return idle
	})
	return ids
}

func (s *sessions) drop(ended *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = slices.DeleteFunc(s.current, func(x *session) bool { return x == ended })
}

// recover notes the answer to an abandoned write.
func (s *sessions) recover(id, sequence uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.current {
		if x.id == id {
			x.recover(sequence)
		}
	}
}
