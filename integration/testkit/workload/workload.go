package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// Caller is one client of a cluster, simulated or real. It is used by one goroutine.
type Caller interface {
	// Do carries out one operation. The level is for reads, which are refused if
	// nobody answers them.
	Do(o op.Op, level client.Level) (op.Result, Outcome)
	// Token returns what this caller has seen, for adopt of another one: from then
	// on its reads at level Session show as much.
	Token() any
	// Adopt returns false if it needs the cluster map, and no node answers.
	Adopt(token any) bool
	// Brief reports that answers to single writes may not tell all that a node tells:
	// neither Found of a Set nor Version of a Delete nor either of an Add.
	Brief() bool
}

// Workload is something that clients do, and what must hold of it whatever happens
// to the cluster meanwhile.
type Workload interface {
	// Step does one thing. Many clients call it at once, each with its own number.
	Step(a Caller, who int, random *rand.Rand)
	// Settle looks at what is left, once nothing is wrong any more and nobody writes.
	Settle(a Caller)
	// Verdict says what has been broken. It is called outside of fake time.
	Verdict() error
}

// Crowd is a workload and how many clients it takes to get in each other's way.
type Crowd struct {
	Workload
	Clients int
}

// All returns one of each, by name. Transactions of the spanning ones have keys in
// several groups.
func All() map[string]Crowd {
	return map[string]Crowd{
		"registers":             {NewRegisters(), 3},
		"counters":              {NewCounters(), 2},
		"transactions":          {newTransactions("{%s}%c"), 2},
		"transfers":             {newTransfers("{bank}"), 2},
		"sets":                  {newSets(), 2},
		"doctors":               {newDoctors(), 2},
		"lists":                 {newLists(), 2},
		"levels":                {NewLevels(), 6},
		"lives":                 {newLives(), 2},
		"spanning transactions": {newTransactions("%s-%c"), 5},
		"spanning transfers":    {newTransfers("{bank-1}", "{bank-2}", "{bank-3}"), 3},
	}
}

// Violations collects what a workload finds to be broken.
type Violations struct {
	mu   sync.Mutex
	errs []error
}

func (f *Violations) Report(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.errs) < 10 {
		f.errs = append(f.errs, fmt.Errorf(format, args...))
	}
}

func (f *Violations) Verdict() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return errors.Join(f.errs...)
}

// settledRead is a linearizable read of a cluster that is well.
func (f *Violations) settledRead(a Caller, o op.Op) (op.Result, bool) {
	for end := time.Now().Add(suite.Timeout); ; {
		res, out := a.Do(o, client.Linearizable)
		if out == Done {
			return res, true
		}
		if time.Now().After(end) {
			f.Report("%s is not answered within %v by a cluster that is well", DescribeOp(o), suite.Timeout)
			return res, false
		}
	}
}

// writes gives every write a value of its own.
type writes struct{ last atomic.Int64 }

func (w *writes) next() []byte { return fmt.Append(nil, w.last.Add(1)) }

// Dice are the source of chance of one of those who take part in a run. Each turn's
// throws follow from the seed, whatever happened in the turns before.
type Dice struct {
	*rand.Rand
	source    *rand.PCG
	seed, who uint64
}

func NewDice(seed, who uint64) Dice {
	source := rand.NewPCG(seed, who<<32)
	return Dice{rand.New(source), source, seed, who}
}

// Turn begins the nth turn, from 1.
func (d Dice) Turn(n uint64) { d.source.Seed(d.seed, d.who<<32+n) }

// Series hands out one object after another, a few at a time: the search for an order
// is only short for objects that see few operations.
type Series[T any] struct {
	Width, Uses int // objects in use at once, operations on each
	Create      func(n int) T

	mu    sync.Mutex
	used  int
	all   []T
	inUse []T
}

func (s *Series[T]) Pick(random *rand.Rand) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used%(s.Width*s.Uses) == 0 {
		s.inUse = nil
		for range s.Width {
			x := s.Create(len(s.all))
			s.inUse, s.all = append(s.inUse, x), append(s.all, x)
		}
	}
	s.used++
	return s.inUse[random.IntN(s.Width)]
}

// Made returns all objects so far.
func (s *Series[T]) Made() []T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// ClientAct is one thing that a client does, again and again.
type ClientAct func(cl *client.Client, random *rand.Rand)

// Failed reports whether a call has failed. The test fails, too, unless faults explain the error, or it is one of expected.
func Failed(t *testing.T, err error, expected ...error) bool {
	t.Helper()
	expected = append(expected, client.ErrUnavailable, client.ErrUnknownOutcome, context.DeadlineExceeded, context.Canceled)
	if err != nil && !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		t.Errorf("unexpected error: %v", err)
	}
	return err != nil
}

// Verdict says what the workloads found to be broken.
func Verdict(loads map[string]Crowd) (err error) {
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		if broken := loads[name].Verdict(); broken != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, broken))
		}
	}
	return err
}

// KeyOf returns a key that group owns.
func KeyOf(m placement.Map, group uint64) []byte {
	for i := 0; ; i++ {
		if key := fmt.Appendf(nil, "key-%d", i); m.GroupOf(m.SlotOf(key)) == group {
			return key
		}
	}
}
