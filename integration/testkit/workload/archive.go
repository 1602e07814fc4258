package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// ArchiveJournal is a workload whose transactions each create keys of their own. So a restored state tells exactly which of them it has.
type ArchiveJournal struct {
	mu     sync.Mutex
	Writes []*journalWrite
}

type journalWrite struct {
	keys         []string
	began, ended time.Time
	err          error
}

// Run writes until stop is called. connect may return nil.
func (j *ArchiveJournal) Run(seed uint64, pause time.Duration, connect func(*rand.Rand) *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	for who := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, who))
		writers.Go(func() {
			for n := 0; tasks.Pause(ctx, time.Duration(random.Int64N(int64(pause)))); n++ {
				if cl := connect(random); cl != nil {
					j.write(cl, fmt.Sprint(seed, "/", who, "/", n), 1+random.IntN(3))
				}
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

func (j *ArchiveJournal) write(cl *client.Client, name string, keys int) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	w := &journalWrite{began: time.Now()}
	var txn client.Txn
	for i := range keys {
		w.keys = append(w.keys, fmt.Sprint(name, "/", i))
		txn.Then = append(txn.Then, client.AddOp(w.keys[i], 1))
	}
	_, w.err = cl.Txn(ctx, txn)
	w.ended = time.Now()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.Writes = append(j.Writes, w)
}

func (j *ArchiveJournal) Acknowledged() (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, w := range j.Writes {
		if w.err == nil {
			n++
		}
	}
	return n
}

// Allows returns nil if the cluster can have had a state at one instant between two times.
func (j *ArchiveJournal) Allows(state map[string]string, from, to time.Time) error {
	for _, w := range j.Writes {
		found := 0
		for _, key := range w.keys {
			if state[key] == "1" {
				found++
			}
		}
		switch {
		case found != 0 && found != len(w.keys):
			return fmt.Errorf("it has %d keys of the transaction %q", found, w.keys)
		case found != 0 && w.err != nil && !errors.Is(w.err, client.ErrUnknownOutcome):
			return fmt.Errorf("it has %q, which failed: %w", w.keys, w.err)
		case found != 0 && w.began.After(from):
			from = w.began
		case found == 0 && w.err == nil && w.ended.Before(to):
			to = w.ended
		}
	}
	if to.Before(from) {
		return fmt.Errorf("it must be from %v or later, and lacks what was acknowledged at %v", from, to)
	}
	return nil
}

// ReadArchive opens the archive in a store.
func ReadArchive(t *testing.T, store objectstore.Store) *archive.Reader {
	t.Helper()
	a, err := archive.Open(t.Context(), store, archive.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	return archive.NewReader(a)
}

// ArchivedState returns the records of a restore point, and its time.
func ArchivedState(t *testing.T, store objectstore.Store, when archive.When) (state map[string]string, at time.Time) {
	t.Helper()
	instant, err := ReadArchive(t, store).Choose(t.Context(), when)
	if err != nil {
		t.Fatal(err)
	}
	state = map[string]string{}
	err = instant.Select(t.Context(), func([]byte) bool { return true }, func(_ uint16, records []op.Adopted) error {
		for _, r := range records {
			state[string(r.Key)] += string(r.Value) // twice if two groups have it
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return state, time.UnixMilli(instant.Time)
}

// VerifiedSpans fails the test if the archive is damaged or empty.
func VerifiedSpans(t *testing.T, store objectstore.Store) []archive.Span {
	t.Helper()
	report, err := ReadArchive(t, store).Verify(t.Context())
	if err != nil || len(report.Problems) > 0 || len(report.Spans) == 0 {
		t.Fatalf("verify: %+v, %v", report, err)
	}
	t.Logf("verify: %+v", report)
	return report.Spans
}

// CheckArchive restores random times. slack is how far an instant may be from the time that the archive gives it.
func (j *ArchiveJournal) CheckArchive(t *testing.T, store objectstore.Store, times int, slack time.Duration) {
	t.Helper()
	spans, random := VerifiedSpans(t, store), rand.New(rand.NewPCG(1, 2))
	for i := range times {
		span := spans[i%len(spans)]
		asked := span.From + random.Int64N(span.To-span.From+1)
		state, at := ArchivedState(t, store, archive.When{Time: asked})
		if err := j.Allows(state, at.Add(-slack), at.Add(slack)); err != nil {
			t.Errorf("the state of %v: %v", at, err)
		}
		if early := time.UnixMilli(asked).Sub(at); early < 0 || early > time.Minute {
			t.Errorf("the instant of %v is %v before the time that was asked for", at, early)
		}
	}
}
