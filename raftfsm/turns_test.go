package raftfsm_test

import (
	"context"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// turnLen is after how many keys an entry lets readers in.
const turnLen = 256

const (
	turnsIndex = 2    // of the entry that lets readers in
	turnsLen   = 4096 // its commands, each of which adds one to the counter n
)

// counting returns a state machine before the entry.
func counting(t *testing.T) *raftfsm.FSM {
	f := NewFSM()
	Do(t, f, 1, Set("n", "0"))
	return f
}

func countUp(f *raftfsm.FSM) []op.Result {
	ops := make([]op.Write, turnsLen)
	for i := range ops {
		ops[i] = Incr("n")
	}
	return f.Apply(CommandLog(turnsIndex, EntryOf(2, nil, ops...))).([]op.Result)
}

// seen is what a reader has seen of the counter.
type seen struct {
	count int64
	index uint64 // that the answer told
}

// look reads the counter in both ways.
func look(t *testing.T, f *raftfsm.FSM) seen {
	t.Helper()
	if !f.Mu().TryRLock() {
		t.Fatal("the lock is held where readers are let in")
	}
	f.Mu().RUnlock()
	var l raftfsm.Lookups
	var looked seen
	l.Add(f, &op.Lookup{Slot: op.XXHash.SlotOf([]byte("n")), Key: []byte("n")}, nil)
	l.Read(1, func(_ int, res *op.Result) bool {
		looked = seen{numberIn(t, res), res.Index}
		return true
	})
	res := Get(f, "n", 1)
	if read := (seen{numberIn(t, &res), res.Index}); read != looked {
		t.Fatalf("a read sees %+v, a lookup %+v", read, looked)
	}
	return looked
}

// TestReadersAreLetIntoAnEntry reads between the turns of a long entry: what is read is of
// the entry's index, the rest is not there before the entry is whole.
func TestReadersAreLetIntoAnEntry(t *testing.T) {
	t.Parallel()
	f, whole := counting(t), counting(t)
	before, snap := f.Mark(), TakeSnapshot(t, f)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	turns := 0
	var snapshot []byte
	*f.LetIn() = func() {
		turns++
		if got, want := look(t, f), (seen{int64(turns * turnLen), turnsIndex}); got != want {
			t.Fatalf("turn %d: %+v, want %+v", turns, got, want)
		}
		if f.Applied() != turnsIndex-1 || f.Shown() != turnsIndex || f.Mark() != before {
			t.Fatalf("turn %d: applied %d, shown %d, mark %+v, want %d, %d, %+v", turns, f.Applied(), f.Shown(), f.Mark(), turnsIndex-1, turnsIndex, before)
		}
		if err := f.Wait(ended, turnsIndex); err == nil {
			t.Fatalf("turn %d: who waits for the entry goes on", turns)
		}
		if _, known := f.DigestAt(turnsIndex); known {
			t.Fatalf("turn %d: a digest of half an entry", turns)
		}
		if turns == 7 {
			snapshot = Persist(t, snap)
		}
	}
	if got, want := countUp(f), countUp(whole); !SameResults(got, want) || f.Mark() != whole.Mark() || Dump(f) != Dump(whole) {
		t.Errorf("mark %+v, want that of an entry without readers, %+v, and its results", f.Mark(), whole.Mark())
	}
	if want := turnsLen/turnLen - 1; turns != want {
		t.Errorf("readers were let in %d times, want %d", turns, want)
	}
	if got := Restored(t, snapshot).Mark(); got != before {
		t.Errorf("a snapshot written meanwhile has mark %+v, want %+v", got, before)
	}
}

// TestCopiesHaveWholeEntries: a copy for a backup or a new group that is asked for during an entry waits for its end.
func TestCopiesHaveWholeEntries(t *testing.T) {
	t.Parallel()
	f, copies := counting(t), make(chan raft.FSMSnapshot, 1)
	var ask sync.Once
	*f.LetIn() = func() {
		ask.Do(func() {
			go func() {
				s, err := f.Snapshots().Capture()
				if err != nil {
					t.Error(err)
				}
				copies <- s
			}()
		})
		for range 100 {
			runtime.Gosched()
		}
	}
	countUp(f)
	if got, want := Restored(t, Persist(t, <-copies)).Mark(), f.Mark(); got != want {
		t.Errorf("the copy has mark %+v, want that of the whole entry, %+v", got, want)
	}
}

// TestReadersAreLetIntoASeries, since each of its operations counts for itself.
func TestReadersAreLetIntoASeries(t *testing.T) {
	t.Parallel()
	f, turns := counting(t), 0
	*f.LetIn() = func() {
		turns++
		if got, want := look(t, f).count, int64(turns*turnLen-1); got != want { // the series itself counts, too
			t.Errorf("turn %d: the counter is %d, want %d", turns, got, want)
		}
	}
	ApplyEntry(t, f, EntryOf(2, nil, txnop.Series{Ops: slices.Repeat([]op.Op{Incr("n")}, op.MaxKeys)}))
	if want := op.MaxKeys / turnLen; turns != want {
		t.Errorf("readers were let in %d times, want %d", turns, want)
	}
}

// TestReadersAreLetIntoTouches: an entry of touches alone may be long too.
func TestReadersAreLetIntoTouches(t *testing.T) {
	t.Parallel()
	f, turns := counting(t), 0
	*f.LetIn() = func() { turns++ }
	ApplyEntry(t, f, EntryOf(2, make([][]byte, op.MaxKeys)))
	if want := (op.MaxKeys - 1) / turnLen; turns != want {
		t.Errorf("readers were let in %d times, want %d", turns, want)
	}
}

// TestSessionNeverGoesBack reads from two replicas in turn, at every pair of turns in which
// they may be. A session asks no replica that has not applied the index that it was told.
func TestSessionNeverGoesBack(t *testing.T) {
	t.Parallel()
	var seenThere []seen // at one replica, before, during and after the entry
	there := counting(t)
	visit := func() { seenThere = append(seenThere, look(t, there)) }
	visit()
	*there.LetIn() = visit
	countUp(there)
	visit()

	here, answered := counting(t), 0
	check := func() {
		got := look(t, here)
		for _, before := range seenThere {
			if here.Applied() < before.index {
				continue
			}
			answered++
			if got.count < before.count || got.index < before.index {
				t.Fatalf("%+v after %+v was seen", got, before)
			}
		}
	}
	check()
	*here.LetIn() = check
	countUp(here)
	check()
	// What was seen before the entry is shown always, the rest when the entry is whole.
	if visits := turnsLen/turnLen + 1; len(seenThere) != visits || answered != 2*visits-1 {
		t.Errorf("%d visits, %d answers, want %d, %d", len(seenThere), answered, visits, 2*visits-1)
	}
}

func numberIn(t *testing.T, res *op.Result) int64 {
	t.Helper()
	n, err := strconv.ParseInt(string(res.Value), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
