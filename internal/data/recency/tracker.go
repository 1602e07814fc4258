package recency

const (
	// periods is how many a Tracker has. A new one begins when the last has more than its part of the bytes.
	periods = 16
	// shortestPeriod keeps each use of a large collection from beginning one, in ms.
	shortestPeriod = 20
)

// Tracker counts bytes by the time of their last use. The zero value has none.
type Tracker struct {
	older  [periods - 1]period // the oldest first
	closed int                 // how many of them are in use
	open   period              // has the newest stamps
	begun  int64               // when open did, in ms
	newest uint64              // the highest stamp so far
	bytes  int64
}

// period has the records from a stamp on, up to the next period.
type period struct {
	first uint64
	Use
}

// Add counts the bytes of a record with a stamp. They are negative if it goes or shrinks. A stamp above all earlier ones is a use at the
// time now.
func (t *Tracker) Add(stamp uint64, bytes, now int64) {
	if stamp > t.newest {
		t.advance(stamp, now)
	}
	t.periodOf(stamp).Bytes += bytes
	t.bytes += bytes
}

// Renew notes that a record gets a new stamp. It reports whether the caller must move the record's bytes there, with two calls of Add.
func (t *Tracker) Renew(before, after uint64, now int64) (moves bool) {
	t.advance(after, now)
	return before < t.open.first
}

func (t *Tracker) advance(stamp uint64, now int64) {
	isFull := t.open.Bytes > t.bytes/periods
	if isFull && max(now-t.begun, t.begun-now) >= shortestPeriod { // the time of a group can be set back
		t.closePeriod()
		t.open = period{first: t.newest + 1}
		t.begun = now
	}
	t.newest = stamp
	t.open.Time = now
}

func (t *Tracker) periodOf(stamp uint64) *period {
	if stamp >= t.open.first {
		return &t.open
	}
	i := 0
	for i+1 < t.closed && stamp >= t.older[i+1].first {
		i++
	}
	return &t.older[i]
}

// closePeriod makes room by joining the two neighbours with the fewest bytes.
func (t *Tracker) closePeriod() {
	if t.closed == len(t.older) {
		i := t.smallestPair()
		t.older[i].Use = t.older[i].join(t.older[i+1].Use)
		copy(t.older[i+1:], t.older[i+2:])
		t.closed--
	}
	t.older[t.closed] = t.open
	t.closed++
}

func (t *Tracker) smallestPair() (first int) {
	bytesOfPair := func(i int) int64 { return t.older[i].Bytes + t.older[i+1].Bytes }
	for i := range t.closed - 1 {
		if bytesOfPair(i) < bytesOfPair(first) {
			first = i
		}
	}
	return first
}

// Profile returns the periods that have bytes.
func (t *Tracker) Profile() (p Profile) {
	for _, older := range t.older[:t.closed] {
		p = p.With(older.Use)
	}
	return p.With(t.open.Use)
}
