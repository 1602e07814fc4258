package state_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/lru"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestAPartOfASeriesFailsAlone, and reads see the writes before them.
func TestAPartOfASeriesFailsAlone(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	n, word := []byte("n"), []byte("word")
	res := Do(t, f, 1, txnop.Series{Ops: []op.Op{
		op.Add{Key: n, Delta: 1}, op.Add{Key: n, Delta: 1}, op.Get{Key: n},
		op.Set{Key: word, Value: []byte("x")}, op.Add{Key: word, Delta: 1}, op.Delete{Key: n}, op.Get{Key: n}, op.Get{Key: word},
	}})[0]
	var got []string
	for _, r := range res.Results {
		got = append(got, fmt.Sprintf("%t %t %d %s", r.Err != nil, r.Found, r.Number, r.Value))
	}
	want := []string{
		"false false 1 ", "false true 2 ", "false true 0 2",
		"false false 0 ", "true false 0 ", "false true 0 ", "false false 0 ", "false true 0 x",
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("results %q, want %q", got, want)
	}
}

// TestASeriesEndsBeforeItsAnswerIsTooLong: what is left can be sent again.
func TestASeriesEndsBeforeItsAnswerIsTooLong(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	large, n := []byte("large"), []byte("n")
	Do(t, f, 1, op.Set{Key: large, Value: make([]byte, txnop.SeriesAnswer+1)})
	add, read := op.Add{Key: n, Delta: 1}, op.Get{Key: large}
	res := Do(t, f, 2, txnop.Series{Ops: []op.Op{add, read, add, read}})[0]
	if len(res.Results) != 2 || len(res.Results[1].Value) != txnop.SeriesAnswer+1 {
		t.Errorf("%d results, want those of the first two operations", len(res.Results))
	}
	if got := string(Get(f, "n", 0).Value); got != "1" {
		t.Errorf("n is %s, want 1: the third operation has no result", got)
	}
}

// TestLargeValuesChangeInParts: on their own, in series and in transactions, of which one fails. An answer from
// before stays as it is.
func TestLargeValuesChangeInParts(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	key, word := []byte("{s}k"), []byte("{s}word")
	want := bytes.Repeat([]byte("v"), lru.Lasting+10)
	Do(t, f, 1, op.Set{Key: key, Value: want}, op.Set{Key: word, Value: word})
	splice := func(at int64, part string) op.Op {
		return op.Splice{Key: key, At: at, Part: []byte(part), Max: op.MaxValueLimit}
	}
	steps := []struct {
		ops  []op.Op
		want func(before []byte) []byte
	}{
		{[]op.Op{splice(op.AtEnd, "a")}, func(b []byte) []byte { return append(b, "a"...) }},
		{[]op.Op{splice(op.AtEnd, "b")}, func(b []byte) []byte { return append(b, "b"...) }},
		{[]op.Op{splice(op.AtEnd, "lost"), op.Add{Key: word, Delta: 1}}, func(b []byte) []byte { return b }}, // word is no number
		{[]op.Op{splice(op.AtEnd, "c"), splice(op.AtEnd, "d")}, func(b []byte) []byte { return append(b, "cd"...) }},
		{[]op.Op{splice(0, "A"), splice(op.AtEnd, "e")}, func(b []byte) []byte { b[0] = 'A'; return append(b, 'e') }},
		{[]op.Op{splice(int64(len(want))+10, "f")}, func(b []byte) []byte { return append(append(b, make([]byte, len(want)+10-len(b))...), 'f') }},
	}
	for i, step := range steps {
		before := Get(f, string(key), 0).Value
		want := bytes.Clone(before)
		Do(t, f, 2, txnop.Txn{Then: step.ops})
		if got := Get(f, string(key), 0).Value; !bytes.Equal(got, step.want(bytes.Clone(before))) {
			t.Errorf("step %d: the value ends with %q", i, got[lru.Lasting:])
		}
		if !bytes.Equal(before, want) {
			t.Errorf("step %d: an answer from before ends with %q now", i, before[lru.Lasting:])
		}
		if got := Restored(t, Persist(t, TakeSnapshot(t, f))).Mark(); got != f.Mark() { // that counts all again
			t.Errorf("step %d: the digest is %x, want %x", i, f.Mark().Digest, got.Digest)
		}
	}
}

// TestASpliceOutOfBoundsIsRefused, also if a log holds it.
func TestASpliceOutOfBoundsIsRefused(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	for _, at := range []int64{-2, 1 << 62} {
		if res := Do(t, f, 1, op.Splice{Key: []byte("k"), At: at, Part: []byte("x"), Max: 9})[0]; res.Err == nil {
			t.Errorf("at %d: %+v, want a refusal", at, res)
		}
	}
}
