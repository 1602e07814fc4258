package workload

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

// FencedRegisters are written by those who hold a lock, or believe so. Each lock has its own.
type FencedRegisters struct {
	t     *testing.T
	locks int // how many there are
	calm  int // one of so many holders dies, and one of so many writes comes after a pause
	asked atomic.Int64

	mu     sync.Mutex
	held   map[string]map[uint64]Span // by lock and token: how long the holder was sure to have it
	writes map[string][]fencedWrite
	Late   int // refused writes
}

type fencedWrite struct{ version, token uint64 }

func NewFencedRegisters(t *testing.T, locks, calm int) *FencedRegisters {
	return &FencedRegisters{t: t, locks: locks, calm: calm, held: map[string]map[uint64]Span{}, writes: map[string][]fencedWrite{}}
}

// Hold takes a lock once, is paused perhaps, writes, and gives the lock back perhaps.
func (r *FencedRegisters) Hold(cl *client.Client, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ttl := []time.Duration{50 * time.Millisecond, 200 * time.Millisecond, time.Second}[random.IntN(3)]
	lock := fmt.Sprintf("lock %d", random.IntN(r.locks))
	who := strconv.FormatInt(r.asked.Add(1), 10)
	g, err := cl.Acquire(ctx, lock, client.LockTTL(ttl), client.LockWait(3*time.Second), client.LockOwner(who))
	if Failed(r.t, err, client.ErrBusy) {
		return
	}
	held := Span{time.Now(), g.Until}
	under := cl.UnderToken(lock, g.Token)
	for range 1 + random.IntN(4) {
		if random.IntN(r.calm) == 0 {
			time.Sleep(time.Duration(random.Int64N(int64(2 * ttl))))
		}
		r.write(ctx, under, fmt.Sprintf("register %d of %s", random.IntN(4), lock), g.Token)
	}
	if random.IntN(r.calm) > 0 { // else it dies
		held.EndBy(time.Now())
		Failed(r.t, cl.Release(ctx, lock, g.Token), client.ErrFenced)
	}
	r.note(lock, g.Token, held)
}

func (r *FencedRegisters) note(lock string, token uint64, held Span) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held[lock] == nil {
		r.held[lock] = map[uint64]Span{}
	}
	if _, taken := r.held[lock][token]; taken {
		r.t.Errorf("two have %s with token %d", lock, token)
	}
	r.held[lock][token] = held
}

func (r *FencedRegisters) write(ctx context.Context, under *client.Client, key string, token uint64) {
	version, err := under.Set(ctx, key, strconv.AppendUint(nil, token, 10))
	r.mu.Lock()
	defer r.mu.Unlock()
	if !Failed(r.t, err, client.ErrFenced) {
		r.writes[key] = append(r.writes[key], fencedWrite{version, token})
	} else if errors.Is(err, client.ErrFenced) {
		r.Late++
	}
}

// Check looks for late writes, and returns how often the locks were held. If the clocks of the nodes agreed, no two may have held one at
// the same time.
func (r *FencedRegisters) Check(agreed bool) (acquisitions int) {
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
		spans := make([]Span, 0, len(held))
		for _, s := range held {
			spans = append(spans, s)
		}
		acquisitions += len(spans)
		overlaps += Overlapping(spans, 1)
	}
	r.t.Logf("%d acquisitions with %d overlaps, %d writes, %d late writes refused", acquisitions, overlaps, total, r.Late)
	if agreed && overlaps > 0 {
		r.t.Error("two held a lock at the same time")
	}
	if total < 20 || r.Late == 0 {
		r.t.Error("that proves little")
	}
	return acquisitions
}

// Span is a time in which somebody had something.
type Span struct{ From, To time.Time }

func (s *Span) EndBy(t time.Time) {
	if t.Before(s.To) {
		s.To = t
	}
}

// Overlapping returns how many spans began while so many others lasted that there were more than most.
func Overlapping(spans []Span, most int) (n int) {
	slices.SortFunc(spans, func(a, b Span) int { return a.From.Compare(b.From) })
	var lasting []Span
	for _, s := range spans {
		lasting = slices.DeleteFunc(lasting, func(old Span) bool { return !old.To.After(s.From) })
		if s.To.After(s.From) {
			lasting = append(lasting, s)
			if len(lasting) > most {
				n++
			}
		}
	}
	return n
}
