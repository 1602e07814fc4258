package budget

import "time"

// This file has what a review knows of the holders, and the rule by which it grants memory.

const (
	// A client has stalled if the node waits for it, and it has moved less than leastProgress bytes within StallTime.
	StallTime     = 2 * time.Second
	leastProgress = 128 << 10
	// After pauseTime without progress, no request waits for such a client if closing stalled ones would do.
	pauseTime = StallTime / 10
)

// progressClock is when a connection last made progress.
type progressClock struct {
	since        time.Time
	moved        int64
	awaitsClient bool // at the last review
}

// holder is a seat at the time of a review. Its numbers are bytes.
type holder struct {
	*seat
	bytes   int64 // all that it is charged for
	request int64 // the part of bytes that was reserved
	unsent  int64 // the part of bytes that is free once the client reads
	pinned  int64 // of shared memory
	waits   bool  // for a reservation
	paused  bool  // it has waited for its client for pauseTime
	stuck   bool  // it has waited for StallTime, for its client or for memory
	stalled bool  // it has waited that long for its client
	leaving bool  // it has been closed or refused

	discardable int64 // the part of bytes that this review can still ask for
}

// observe asks the connection what it is doing. The time before shortSince counts only for a request that was already waiting for its
// client then. Each new request counts as progress.
func (s *seat) observe(waits bool, now, shortSince time.Time) *holder {
	a := s.account
	activity := Activity{Serving: a.end == nil}
	if ask := a.activity.Load(); ask != nil {
		activity = (*ask)()
	}
	moved := a.moved.Load()
	served := activity.Serving && !activity.Unread && !waits
	sameRequest := s.clock.awaitsClient && s.granted.Load() > 0
	unwatched := s.clock.since.Before(shortSince) && !sameRequest
	if served || unwatched || moved-s.clock.moved >= leastProgress {
		s.clock = progressClock{since: now, moved: moved}
	}
	s.clock.awaitsClient = !served && !waits
	h := &holder{seat: s, pinned: a.pinned.Load(), waits: waits, leaving: a.Ended(), unsent: int64(activity.Unsent), discardable: a.discardable.Load()}
	h.measure()
	h.stuck = now.Sub(s.clock.since) >= StallTime
	h.paused = now.Sub(s.clock.since) >= pauseTime && (activity.Unread || !waits)
	h.stalled = h.stuck && h.paused
	return h
}

// measure reads what the seat is charged for.
func (h *holder) measure() {
	h.account.mu.Lock()
	defer h.account.mu.Unlock()
	h.bytes = h.charged.Load()
	h.request = h.granted.Load()
	h.unsent = min(h.unsent, h.bytes)
}

// A forecast returns how many bytes a holder will have returned.
type forecast func(h *holder) int64

func atPresent(*holder) int64 { return 0 }

// afterClosing forecasts that the closed connections are gone.
func afterClosing(h *holder) int64 {
	if h.leaving {
		return h.bytes
	}
	return 0
}

// afterDraining forecasts that the running requests have ended too, and their clients have read the replies.
func afterDraining(h *holder) int64 {
	switch {
	case h.leaving, h.stalled:
		return afterClosing(h)
	case h.waits:
		return h.unsent
	}
	return max(h.request, h.unsent)
}

// withoutStalled forecasts that the stalled clients are gone too.
func withoutStalled(h *holder) int64 {
	if h.stalled {
		return h.bytes
	}
	return afterDraining(h)
}

// exceptPaused forecasts that clients which have paused, but not stalled yet, return nothing.
func exceptPaused(returned forecast) forecast {
	return func(h *holder) int64 {
		if h.paused && !h.stalled {
			return afterClosing(h)
		}
		return returned(h)
	}
}

// ledger adds up the memory of a budget, in bytes.
type ledger struct {
	limit    int64
	returned forecast
	used     int64
	growing  int64 // of requests that may ask for more
	small    int64 // of small requests
	largest  int64 // of one request
}

func (l *ledger) requestOf(h *holder) int64 { return max(h.request-l.returned(h), 0) }

// count adds a holder, or with the sign -1 removes it.
func (l *ledger) count(h *holder, sign int64) {
	request := l.requestOf(h)
	l.used += sign * (h.bytes - l.returned(h))
	l.largest = max(l.largest, request)
	if !h.stalled {
		l.growing += sign * request
	}
	if l.isSmall(request) {
		l.small += sign * request
	}
}

// Small requests have a share of their own, on top of the limit.
func (l *ledger) isSmall(request int64) bool { return request <= l.limit/16 }
func (l *ledger) smallShare() int64          { return l.limit / 8 }

// admitsAsSmall reports whether a holder may take n more bytes of that share.
func (l *ledger) admitsAsSmall(h *holder, n int64) bool {
	return l.isSmall(h.request+n) && l.small+n <= l.smallShare()
}

// excess returns by how much n more bytes would exceed the limit.
func (l *ledger) excess(n int64) int64 { return l.used - min(l.small, l.smallShare()) + n - l.limit }

// admits reports whether a holder may take n more bytes, if all of room is there.
func (l *ledger) admits(h *holder, n int64, room Room) bool {
	request := l.requestOf(h)
	largest := max(l.largest, request+n)
	if request+n < l.largest {
		room.Working = 0
	}
	switch {
	case l.excess(n) > room.Spare+room.Evictable+room.Pending+room.Working:
		return false
	case request == l.largest:
		return true
	}
	forRequests := l.limit + room.Spare - (l.used - l.growing)
	return l.excess(n) <= largest && l.growing+n-largest <= forRequests/2
}
