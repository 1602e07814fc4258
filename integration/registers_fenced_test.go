package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// fencedRegisters are written by those who hold a lock, or believe so. Each lock has its own.
type fencedRegisters struct {
	t     *testing.T
	locks int // how many there are
	calm  int // one of so many holders dies, and one of so many writes comes after a pause
	asked atomic.Int64

	mu     sync.Mutex
	held   map[string]map[uint64]span // by lock and token: how long the holder was sure to have it
	writes map[string][]fencedWrite
	late   int // refused writes
}

type fencedWrite struct{ version, token uint64 }

func newFencedRegisters(t *testing.T, locks, calm int) *fencedRegisters {
	return &fencedRegisters{t: t, locks: locks, calm: calm, held: map[string]map[uint64]span{}, writes: map[string][]fencedWrite{}}
}

// hold takes a lock once, is paused perhaps, writes, and gives the lock back perhaps.
func (r *fencedRegisters) hold(cl *client.Client, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ttl := []time.Duration{50 * time.Millisecond, 200 * time.Millisecond, time.Second}[random.IntN(3)]
	lock := fmt.Sprintf("lock %d", random.IntN(r.locks))
	who := strconv.FormatInt(r.asked.Add(1), 10)
	g, err := cl.Acquire(ctx, lock, client.LockTTL(ttl), client.LockWait(3*time.Second), client.LockOwner(who))
	if failed(r.t, err, client.ErrBusy) {
		return
	}
	held := span{time.Now(), g.Until}
	under := cl.UnderToken(lock, g.Token)
	for range 1 + random.IntN(4) {
		if random.IntN(r.calm) == 0 {
			time.Sleep(time.Duration(random.Int64N(int64(2 * ttl))))
		}
		r.write(ctx, under, fmt.Sprintf("register %d of %s", random.IntN(4), lock), g.Token)
	}
	if random.IntN(r.calm) > 0 { // else it dies
		held.endBy(time.Now())
		failed(r.t, cl.Release(ctx, lock, g.Token), client.ErrFenced)
	}
	r.note(lock, g.Token, held)
}

func (r *fencedRegisters) note(lock string, token uint64, held span) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held[lock] == nil {
		r.held[lock] = map[uint64]span{}
	}
	if _, taken := r.held[lock][token]; taken {
		r.t.Errorf("two have %s with token %d", lock, token)
	}
	r.held[lock][token] = held
}

func (r *fencedRegisters) write(ctx context.Context, under *client.Client, key string, token uint64) {
	version, err := under.Set(ctx, key, strconv.AppendUint(nil, token, 10))
	r.mu.Lock()
	defer r.mu.Unlock()
	if !failed(r.t, err, client.ErrFenced) {
		r.writes[key] = append(r.writes[key], fencedWrite{version, token})
	} else if errors.Is(err, client.ErrFenced) {
		r.late++
	}
}

// check looks for late writes, and returns how often the locks were held. If the clocks of the nodes agreed, no two may have held one at
// the same time.
func (r *fencedRegisters) check(agreed bool) (acquisitions int) {
	r.t.Helper()
	total := 0
	for key, writes := range r.writes {
		slices.SortFunc(writes, func(a, b fencedWrite) int { return cmp.Compare(a.version, b.version) })
		total += len(writes)
		for i := 1; i < len(writes); i++ {
			if writes[i].token < writes[i-1].token {
				r.t.Errorf("%s: version %d was written with token %d, after token %d", key, writes[i].version, writes[i].token, writes[i-1].token)
			}
		}
	}
	overlaps := 0
	for _, held := range r.held {
		spans := make([]span, 0, len(held))
		for _, s := range held {
			spans = append(spans, s)
		}
		acquisitions += len(spans)
		overlaps += overlapping(spans, 1)
	}
	r.t.Logf("%d acquisitions with %d overlaps, %d writes, %d late writes refused", acquisitions, overlaps, total, r.late)
	if agreed && overlaps > 0 {
		r.t.Error("two held a lock at the same time")
	}
	if total < 20 || r.late == 0 {
		r.t.Error("that proves little")
	}
	return acquisitions
}

// span is a time in which somebody had something.
type span struct{ from, to time.Time }

func (s *span) endBy(t time.Time) {
	if t.Before(s.to) {
		s.to = t
	}
}

// overlapping returns how many spans began while so many others lasted that there were more than most.
func overlapping(spans []span, most int) (n int) {
	slices.SortFunc(spans, func(a, b span) int { return a.from.Compare(b.from) })
	var lasting []span
	for _, s := range spans {
		lasting = slices.DeleteFunc(lasting, func(old span) bool { return !old.to.After(s.from) })
		if s.to.After(s.from) {
			if lasting = append(lasting, s); len(lasting) > most {
				n++
			}
		}
	}
	return n
}
