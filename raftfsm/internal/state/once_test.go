package state_test

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
)

// answerReserve is how many bytes a command of a session needs for its answer.
const answerReserve = 1 << 10

// TestRepeatsGetTheFirstAnswer after everything has changed, and change nothing.
func TestRepeatsGetTheFirstAnswer(t *testing.T) {
	t.Parallel()
	limit := int64(20_000)
	for behaviour, o := range map[string]op.Op{
		"a set that created":    Set("new", "v"),
		"a set that replaced":   Set("k", "v"),
		"a delete that removed": op.Delete{Key: []byte("k")},
		"a delete of nothing":   op.Delete{Key: []byte("new")},
		"an increment":          Incr("n"),
		"an expire":             op.Expire{Key: []byte("k"), TTL: 99},
		"many sets":             op.MSet{Pairs: []op.Pair{{Key: []byte("k"), Value: []byte("v")}, {Key: []byte("new")}}},
		"many deletes":          op.MDelete{Keys: [][]byte{[]byte("k"), []byte("new")}},
		"a transaction": txnop.Txn{
			Compares: []op.Compare{{Key: []byte("k"), Cond: op.Cond{Kind: op.CondVersion, Version: 1}}},
			Then:     []op.Op{op.Get{Key: []byte("k")}, Set("k", "w"), Incr("n")},
		},
		"an unmet compare":       txnop.Txn{Compares: []op.Compare{{Key: []byte("k"), Cond: op.Cond{Kind: op.CondAbsent, Show: true}}}, Then: []op.Op{Set("k", "w")}},
		"an unmet condition":     op.Set{Key: []byte("k"), Value: []byte("w"), Cond: op.Cond{Kind: op.CondValue, Value: []byte("other"), Show: true}},
		"a bound that was hit":   op.Add{Key: []byte("n"), Delta: -9, Min: new(int64)},
		"a conflict":             Incr("k"),
		"a record without room":  Set("large", strings.Repeat("v", int(limit))),
		"a refused transaction":  txnop.Txn{Then: []op.Op{Set("new", "v"), Incr("k")}},
		"a condition in a whole": txnop.Txn{Then: []op.Op{Set("new", "v"), op.Delete{Key: []byte("k"), Cond: op.Cond{Kind: op.CondAbsent}}}},
	} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			f := Limited(limit)
			Open(t, f, 0)
			Do(t, f, 0, Set("k", "old"), Set("n", "5"))
			data := EntryOfCommands(0, nil, In(1, o))
			first := Encoded(ApplyEntry(t, f, data)[0])
			clear(data) // the log's memory is its own
			// The world moves on, so that another run would give another answer.
			Do(t, f, 50, Set("k", "7"), Set("n", "100"), op.Delete{Key: []byte("new")}, Set("large", "v"))
			before, keys := f.Stats(), AllKeys(f)
			for where, f := range map[string]*raftfsm.FSM{"": f, " after a restore": Restored(t, Persist(t, TakeSnapshot(t, f)))} {
				for range 2 {
					if got := Encoded(Run(t, f, 60, In(1, o))); !bytes.Equal(got, first) {
						t.Errorf("the repeat%s is answered %x, the first try was %x", where, got, first)
					}
				}
				if got := Get(f, "k", 0); string(got.Value) != "7" {
					t.Errorf("the repeat%s left %q at k", where, got.Value)
				}
				if got := f.Stats(); got.Bytes != before.Bytes || got.Keys != before.Keys || AllKeys(f) != keys {
					t.Errorf("the repeat%s left %+v, %s, want %+v, %s", where, got, AllKeys(f), before, keys)
				}
			}
		})
	}
}

func TestRepeatsInOneEntryAndOutOfOrder(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Open(t, f, 0)
	results := ApplyEntry(t, f, EntryOfCommands(0, nil, In(7, Incr("n")), In(3, Incr("n")), In(7, Incr("n")), In(3, Incr("n")), In(5, Incr("n"))))
	var got []int64
	for _, res := range results {
		got = append(got, res.Number)
	}
	if want := []int64{1, 2, 1, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("sums %d, want %d", got, want)
	}
}

func TestRefusalsOfASession(t *testing.T) {
	t.Parallel()
	const end = op.MinSessionTTL
	acked := func(sequence, acknowledged uint64) op.Command {
		return op.Command{Session: 1, Sequence: sequence, Acknowledged: acknowledged, Op: Incr("n")}
	}
	type step struct {
		time int64
		op.Command
	}
	for behaviour, tc := range map[string]struct {
		before []step // after session 1 was opened at time 0
		then   step
		kind   op.Kind // 0: done
		says   string
	}{
		"a session never opened":                  {nil, step{0, op.Command{Session: 2, Sequence: 1, Op: Incr("n")}}, op.KindSessionEnded, "session"},
		"the last ms of a session":                {nil, step{end - 1, acked(1, 0)}, 0, ""},
		"a session at its deadline":               {nil, step{end, acked(1, 0)}, op.KindSessionEnded, "session"},
		"use renews a session":                    {[]step{{end - 1, acked(1, 0)}}, step{2*end - 2, acked(2, 0)}, 0, ""},
		"but not for ever":                        {[]step{{end - 1, acked(1, 0)}}, step{2*end - 1, acked(2, 0)}, op.KindSessionEnded, ""},
		"a repeat renews it too":                  {[]step{{0, acked(1, 0)}, {end - 1, acked(1, 0)}}, step{2*end - 2, acked(2, 0)}, 0, ""},
		"an ended session's repeat":               {[]step{{0, acked(1, 0)}}, step{end, acked(1, 0)}, op.KindSessionEnded, ""},
		"an ended session stays ended":            {[]step{{end, acked(1, 0)}, {0, acked(1, 0)}}, step{0, acked(1, 0)}, op.KindSessionEnded, ""},
		"ids are not given again":                 {[]step{{end, op.Command{Op: groupop.Sweep{Limit: 1}}}, {end, op.Command{Op: op.OpenSession{TTL: end}}}}, step{end, acked(1, 0)}, op.KindSessionEnded, ""},
		"a session that was closed":               {[]step{{0, acked(1, 0)}, {0, op.Command{Op: op.CloseSession{Session: 1}}}}, step{0, acked(1, 0)}, op.KindSessionEnded, "session"},
		"another one was closed":                  {[]step{{0, op.Command{Op: op.OpenSession{TTL: end}}}, {0, op.Command{Op: op.CloseSession{Session: 2}}}}, step{0, acked(1, 0)}, 0, ""},
		"sequence 0":                              {nil, step{0, acked(0, 0)}, op.KindInvalid, "sequence"},
		"an acknowledged sequence":                {[]step{{0, acked(1, 0)}, {0, acked(2, 2)}}, step{0, acked(1, 0)}, op.KindInvalid, "sequence"},
		"a sequence that was skipped":             {[]step{{0, acked(9, 5)}}, step{0, acked(4, 0)}, op.KindInvalid, "sequence"},
		"the floor itself is not acknowledged":    {[]step{{0, acked(9, 5)}}, step{0, acked(5, 0)}, 0, ""},
		"the floor does not go back":              {[]step{{0, acked(9, 5)}, {0, acked(9, 2)}}, step{0, acked(4, 0)}, op.KindInvalid, "sequence"},
		"nobody acknowledges what comes":          {[]step{{0, acked(3, 1<<64-1)}}, step{0, acked(4, 0)}, 0, ""},
		"the highest sequence there is":           {[]step{{0, acked(1<<64-1, 1<<64-1)}}, step{0, acked(1<<64-1, 0)}, 0, ""},
		"a time to live that no session can have": {nil, step{0, op.Command{Op: op.OpenSession{TTL: end - 1}}}, op.KindInvalid, "ttl"},
	} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			f := NewFSM()
			Open(t, f, 0)
			for _, s := range tc.before {
				Run(t, f, s.time, s.Command)
			}
			before := AllKeys(f) + string(Get(f, "n", 0).Value)
			res := Run(t, f, tc.then.time, tc.then.Command)
			if tc.kind == 0 {
				if res.Err != nil {
					t.Errorf("refused: %v", res.Err)
				}
				return
			}
			if res.Err == nil || res.Err.Kind != tc.kind || !strings.Contains(res.Err.Error(), tc.says) {
				t.Errorf("%+v, want an error of kind %d with %q", res, tc.kind, tc.says)
			}
			if got := AllKeys(f) + string(Get(f, "n", 0).Value); got != before {
				t.Errorf("refused, but the records went from %s to %s", before, got)
			}
			if got, want := f.Mark().Digest, Recount(t, f); got != want {
				t.Errorf("digest %016x, recounted %016x", got, want)
			}
		})
	}
}

// TestUnacknowledgedAnswersAreBounded: a client that never acknowledges is stopped, and
// goes on when it does.
func TestUnacknowledgedAnswersAreBounded(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Open(t, f, 0)
	var commands []op.Command
	for i := range uint64(op.MaxUnacknowledged) {
		commands = append(commands, In(i+1, Incr("n")))
	}
	ApplyEntry(t, f, EntryOfCommands(0, nil, commands...))
	next := In(op.MaxUnacknowledged+1, Incr("n"))
	for range 2 {
		if res := Run(t, f, 0, next); res.Err == nil || res.Err.Kind != op.KindUnavailable || !strings.Contains(res.Err.Message, fmt.Sprint(op.MaxUnacknowledged)) {
			t.Errorf("one more: %+v, want unavailable, naming the bound", res)
		}
	}
	if res := Run(t, f, 0, In(17, Incr("n"))); res.Number != 17 {
		t.Errorf("a repeat at the bound: %+v, want the first answer", res)
	}
	full := f.Stats().SessionBytes
	next.Acknowledged = op.MaxUnacknowledged
	if res := Run(t, f, 0, next); res.Number != op.MaxUnacknowledged+1 {
		t.Errorf("after acknowledging: %+v", res)
	}
	// Left are the session and two answers: the last one acknowledges those below it.
	if got := f.Stats().SessionBytes; got >= sessions.Cost+2*(bytesPerAnswer+32) || got >= full {
		t.Errorf("%d bytes of sessions are left of %d", got, full)
	}
}

func TestSessionsAreBounded(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	short, long := op.OpenSession{TTL: op.MinSessionTTL}, op.OpenSession{TTL: op.MaxSessionTTL}
	opening := []op.Write{short, short}
	for range op.MaxSessions - 2 {
		opening = append(opening, long)
	}
	Do(t, f, 0, opening...)
	if res := Do(t, f, op.MinSessionTTL-1, long)[0]; res.Err == nil || res.Err.Kind != op.KindUnavailable || !strings.Contains(res.Err.Message, fmt.Sprint(op.MaxSessions)) {
		t.Errorf("one more: %+v, want unavailable, naming the bound", res)
	}
	results := Do(t, f, op.MinSessionTTL, long, long, long)
	for i, want := range []int64{op.MaxSessions + 1, op.MaxSessions + 2} {
		if results[i].Number != want {
			t.Errorf("in the place of one that ended: %+v, want session %d", results[i], want)
		}
	}
	if results[2].Err == nil {
		t.Errorf("one more than ended: %+v", results[2])
	}
	if got := f.Stats(); got.Sessions != op.MaxSessions || got.SessionBytes != op.MaxSessions*sessions.Cost || got.Bytes != got.SessionBytes {
		t.Errorf("%+v, want %d sessions", got, op.MaxSessions)
	}
	Restored(t, Persist(t, TakeSnapshot(t, f)))
}

// TestSweepRemovesEndedSessions by deadline and then id, within its limit.
func TestSweepRemovesEndedSessions(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	for range 4 {
		Open(t, f, 0)
	}
	Do(t, f, 0, op.Set{Key: []byte("k"), TTL: op.MinSessionTTL})
	Run(t, f, 5, op.Command{Session: 2, Sequence: 1, Op: Incr("n")})
	if f.Usage().SweepDue(op.MinSessionTTL - 1) {
		t.Error("a sweep is due before anything has ended")
	}
	left := func() (ids []uint64) {
		for _, x := range f.State().Sessions().Copies() {
			ids = append(ids, x.ID())
		}
		return ids
	}
	for _, step := range []struct {
		time   int64
		limit  int
		number int64
		left   []uint64
		due    bool // afterwards
	}{
		{op.MinSessionTTL, 3, 3, []uint64{2, 4}, true}, // the record, 1 and 3
		{op.MinSessionTTL, 9, 1, []uint64{2}, false},
		{op.MinSessionTTL + 4, 9, 0, []uint64{2}, false},
		{op.MinSessionTTL + 5, 9, 1, nil, false},
	} {
		if !f.Usage().SweepDue(step.time) && step.number > 0 {
			t.Errorf("no sweep is due at %d", step.time)
		}
		res := Do(t, f, step.time, groupop.Sweep{Limit: step.limit})[0]
		if got := left(); res.Number != step.number || !slices.Equal(got, step.left) || f.Usage().SweepDue(0) != step.due {
			t.Errorf("at %d: %d removed, %d left, due %v; want %d, %d, %v", step.time, res.Number, got, f.Usage().SweepDue(0), step.number, step.left, step.due)
		}
	}
	if got := f.Stats(); got.SessionBytes != 0 || got.Sessions != 0 {
		t.Errorf("%+v, want no sessions", got)
	}
}

// withoutSessionReserve returns a group of the last level at which sessions have no memory of their own.
func withoutSessionReserve(limit int64) *raftfsm.FSM { return LimitedAt(op.Routine-1, limit) }

// TestAnswersAndRecordsShareTheLimit. Records of one-byte keys and values cost 66 bytes
// here, the session 128.
func TestAnswersAndRecordsShareTheLimit(t *testing.T) {
	t.Parallel()
	filler := func(size int64, protect bool) op.Set {
		return op.Set{Key: []byte("f"), Value: make([]byte, size-Cost("f", "")), Protect: protect}
	}
	const limit = 4000
	for behaviour, tc := range map[string]struct {
		filler  op.Set // stands there when the session comes
		then    op.Op
		refused bool // for want of room
		keys    string
	}{
		"an answer evicts":                          {filler(limit-sessions.Cost, false), Set("a", "1"), false, "a"},
		"room for an answer, to the byte":           {filler(limit-sessions.Cost-answerReserve-66, true), Set("a", "1"), false, "a f"},
		"no room for a record and the answer":       {filler(limit-sessions.Cost-answerReserve-65, true), Set("a", "1"), true, "f"},
		"no room for an answer":                     {filler(limit-sessions.Cost-answerReserve+1, true), Incr("a"), true, "f"},
		"a delete needs no room":                    {filler(limit-sessions.Cost, true), op.Delete{Key: []byte("f")}, false, ""},
		"nor do deletes of many":                    {filler(limit-sessions.Cost, true), op.MDelete{Keys: [][]byte{[]byte("a"), []byte("f")}}, false, ""},
		"but one of nothing has no answer":          {filler(limit-sessions.Cost, true), op.Delete{Key: []byte("a")}, true, "f"},
		"nor has one whose condition does not hold": {filler(limit-sessions.Cost, true), op.Delete{Key: []byte("f"), Cond: op.Cond{Kind: op.CondAbsent, Show: true}}, true, "f"},
	} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			f := withoutSessionReserve(limit)
			Do(t, f, 0, tc.filler, op.OpenSession{TTL: op.MinSessionTTL})
			before := f.Stats()
			res := Run(t, f, 0, In(1, tc.then))
			if refused := errors.Is(res.Err, op.ErrOutOfMemory); refused != tc.refused {
				t.Fatalf("%+v, want refused: %v", res, tc.refused)
			}
			if got := AllKeys(f); got != tc.keys {
				t.Errorf("keys %q, want %q", got, tc.keys)
			}
			stats := f.Stats()
			if stats.Bytes > limit {
				t.Errorf("%d bytes, over the limit", stats.Bytes)
			}
			stored := !(errors.Is(res.Err, op.ErrOutOfMemory) && strings.Contains(res.Err.Message, fmt.Sprint(answerReserve)))
			if got := stats.SessionBytes > before.SessionBytes; got != stored {
				t.Errorf("the answer was kept: %v, want %v", got, stored)
			}
		})
	}
}

// TestWithoutRoomForTheAnswerNothingIsKept: when there is room, the same write is done.
func TestWithoutRoomForTheAnswerNothingIsKept(t *testing.T) {
	t.Parallel()
	f := withoutSessionReserve(2000)
	Open(t, f, 0)
	Do(t, f, 0, op.Set{Key: []byte("f"), Value: make([]byte, 1500), Protect: true})
	for range 2 {
		if res := Run(t, f, 0, In(1, Incr("n"))); res.Err == nil || res.Err.Kind != op.KindOutOfMemory || !strings.Contains(res.Err.Message, "max-bytes") || !res.OfThisTry() {
			t.Fatalf("without room: %+v, want a refusal of this try alone", res)
		}
	}
	if res := Run(t, f, 0, op.Command{Op: Set("g", string(make([]byte, 1500)))}); !errors.Is(res.Err, op.ErrOutOfMemory) || res.OfThisTry() {
		t.Errorf("a record without room, in no session: %+v", res)
	}
	Do(t, f, 0, op.Delete{Key: []byte("f")})
	if res := Run(t, f, 0, In(1, Incr("n"))); res.Number != 1 {
		t.Errorf("with room: %+v, want it done for the first time", res)
	}
}

// TestALargeAnswerMayExceedTheLimit by its own size, until it is acknowledged.
func TestALargeAnswerMayExceedTheLimit(t *testing.T) {
	t.Parallel()
	f := withoutSessionReserve(4000)
	Open(t, f, 0)
	Do(t, f, 0, op.Set{Key: []byte("f"), Value: make([]byte, 2500), Protect: true})
	shows := op.Set{Key: []byte("f"), Cond: op.Cond{Kind: op.CondAbsent, Show: true}}
	if res := Run(t, f, 0, In(1, shows)); !res.Unmet || len(res.Value) != 2500 {
		t.Fatalf("%+v", res.Err)
	}
	if got := f.Stats(); got.Bytes <= 4000 || got.Bytes > 4000+2500+100 {
		t.Errorf("%d bytes", got.Bytes)
	}
	if res := Run(t, f, 0, In(2, shows)); !errors.Is(res.Err, op.ErrOutOfMemory) {
		t.Errorf("the next one: %+v, want out of memory", res)
	}
	done := In(3, op.Delete{Key: []byte("f")})
	done.Acknowledged = 2
	if res := Run(t, f, 0, done); !res.Found {
		t.Errorf("acknowledged: %+v", res)
	}
	if got := f.Stats(); got.Bytes > 1000 {
		t.Errorf("%d bytes are left", got.Bytes)
	}
}

func TestDigestTellsSessionsApart(t *testing.T) {
	t.Parallel()
	opened := op.Command{Op: op.OpenSession{TTL: op.MinSessionTTL}}
	longer := op.Command{Op: op.OpenSession{TTL: 2 * op.MinSessionTTL}}
	acknowledged := In(2, op.Delete{Key: []byte("a")})
	acknowledged.Acknowledged = 2
	sweep := op.Command{Op: groupop.Sweep{Limit: 9}}
	type step struct {
		time int64
		op.Command
	}
	const end = 3 * op.MinSessionTTL
	states := map[string][]step{
		"none":                  {{end, sweep}},
		"one that ended":        {{0, opened}, {end, sweep}},
		"a session":             {{end, opened}},
		"of another ttl":        {{end, longer}},
		"that ends with it":     {{end - op.MinSessionTTL, longer}, {end, sweep}},
		"of another deadline":   {{end - 1, opened}, {end, sweep}},
		"two":                   {{end, opened}, {end, opened}},
		"an answer":             {{end, opened}, {end, In(1, op.Delete{Key: []byte("a")})}},
		"to another sequence":   {{end, opened}, {end, In(2, op.Delete{Key: []byte("a")})}},
		"with another floor":    {{end, opened}, {end, acknowledged}},
		"another answer":        {{end, opened}, {end, In(1, op.Delete{Key: []byte("a"), Cond: op.Cond{Kind: op.CondPresent}})}},
		"of another session":    {{end, opened}, {end, opened}, {end, In(1, op.Delete{Key: []byte("a")})}},
		"the same, of the last": {{end, opened}, {end, opened}, {end, op.Command{Session: 2, Sequence: 1, Op: op.Delete{Key: []byte("a")}}}},
	}
	seen := map[uint64]string{}
	for what, steps := range states {
		f := NewFSM()
		for _, s := range steps {
			Run(t, f, s.time, s.Command)
		}
		d := f.Mark().Digest
		if other, ok := seen[d]; ok {
			t.Errorf("%q and %q have one digest", what, other)
		}
		seen[d] = what
	}
}

func TestAnswersInASnapshotAreOfItsMoment(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Open(t, f, 0)
	Open(t, f, 0)
	for i := range uint64(20) {
		Run(t, f, 0, In(2*i+1, Incr("n")))
	}
	want := Persist(t, TakeSnapshot(t, f))
	snap := TakeSnapshot(t, f)
	late := In(100, Incr("n"))
	late.Acknowledged = 11
	for _, c := range []op.Command{In(4, Incr("n")), In(50, Incr("n")), late, {Op: op.OpenSession{TTL: op.MinSessionTTL}}} {
		Run(t, f, 5, c)
	}
	Do(t, f, op.MinSessionTTL, groupop.Sweep{Limit: 9})
	if got := Persist(t, snap); !bytes.Equal(got, want) {
		t.Error("a snapshot written after sessions changed differs from one written before")
	}
	if reflect.DeepEqual(Persist(t, TakeSnapshot(t, f)), want) {
		t.Error("the sessions did not change: the test proves nothing")
	}
}

// These are the values of package sessions.
const (
	bytesPerAnswer      = 64
	longestInlineAnswer = 15
)

// TestARepeatsAnswerIsItsOwn holds an answer with a value, short enough to lie among the
// others, while these move.
func TestARepeatsAnswerIsItsOwn(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Open(t, f, 0)
	show := func(value string) op.Set {
		s := Set("k", value)
		s.Cond = op.Cond{Kind: op.CondAbsent, Show: true}
		return s
	}
	Do(t, f, 0, Set("k", "val"))
	for i := range uint64(50) { // there is memory for more than one answer then
		Run(t, f, 0, op.Command{Session: 1, Sequence: 1 + i, Op: show("x")})
	}
	repeat := Run(t, f, 0, op.Command{Session: 1, Sequence: 50, Op: show("x")})
	want := Encoded(repeat)
	if string(repeat.Value) != "val" || len(want) > longestInlineAnswer {
		t.Fatalf("the repeat's answer is %+v, of %d bytes", repeat, len(want))
	}
	Run(t, f, 0, op.Command{Session: 1, Sequence: 51, Acknowledged: 51, Op: show("x")})
	if got := Encoded(repeat); !bytes.Equal(got, want) {
		t.Errorf("the answer has become %x, it was %x", got, want)
	}
}
