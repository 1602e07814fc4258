package raftfsm

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// TestAPartOfASeriesFailsAlone, and reads see the writes before them.
func TestAPartOfASeriesFailsAlone(t *testing.T) {
	t.Parallel()
	f := newFSM()
	n, word := []byte("n"), []byte("word")
	res := do(t, f, 1, op.Series{Ops: []op.Op{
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
	f := newFSM()
	large, n := []byte("large"), []byte("n")
	do(t, f, 1, op.Set{Key: large, Value: make([]byte, op.SeriesAnswer+1)})
	add, read := op.Add{Key: n, Delta: 1}, op.Get{Key: large}
	res := do(t, f, 2, op.Series{Ops: []op.Op{add, read, add, read}})[0]
	if len(res.Results) != 2 || len(res.Results[1].Value) != op.SeriesAnswer+1 {
		t.Errorf("%d results, want those of the first two operations", len(res.Results))
	}
	if got := string(get(f, "n", 0).Value); got != "1" {
		t.Errorf("n is %s, want 1: the third operation has no result", got)
	}
}

// TestLargeValuesChangeInParts: on their own, in series and in transactions, of which one fails. An answer from
// before stays as it is.
func TestLargeValuesChangeInParts(t *testing.T) {
	t.Parallel()
	f := newFSM()
	key, word := []byte("{s}k"), []byte("{s}word")
	want := bytes.Repeat([]byte("v"), lru.Lasting+10)
	do(t, f, 1, op.Set{Key: key, Value: want}, op.Set{Key: word, Value: word})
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
		before := get(f, string(key), 0).Value
		want := bytes.Clone(before)
		do(t, f, 2, op.Txn{Then: step.ops})
		if got := get(f, string(key), 0).Value; !bytes.Equal(got, step.want(bytes.Clone(before))) {
			t.Errorf("step %d: the value ends with %q", i, got[lru.Lasting:])
		}
		if !bytes.Equal(before, want) {
			t.Errorf("step %d: an answer from before ends with %q now", i, before[lru.Lasting:])
		}
		if got := restored(t, persist(t, takeSnapshot(t, f))).Mark(); got != f.Mark() { // that counts all again
			t.Errorf("step %d: the digest is %x, want %x", i, f.Mark().Digest, got.Digest)
		}
	}
}

// TestASpliceOutOfBoundsIsRefused, also if a log holds it.
func TestASpliceOutOfBoundsIsRefused(t *testing.T) {
	t.Parallel()
	f := newFSM()
	for _, at := range []int64{-2, 1 << 62} {
		if res := do(t, f, 1, op.Splice{Key: []byte("k"), At: at, Part: []byte("x"), Max: 9})[0]; res.Err == nil {
			t.Errorf("at %d: %+v, want a refusal", at, res)
		}
	}
}

// TestIdleWritesAnswerAsTheLogWould: what is answered without an entry changes nothing, and has the
// answer that an entry would give.
func TestIdleWritesAnswerAsTheLogWould(t *testing.T) {
	t.Parallel()
	idle := 0
	rapid.Check(t, func(t *rapid.T) {
		f := limited(5000)
		for range 3 {
			applyEntry(t, f, anyEntry(f.Time(), 0).Draw(t, "entry").encode())
		}
		now := f.Time()
		if rapid.Bool().Draw(t, "with a list") {
			do(t, f, now, op.Element{Key: anyKey().Draw(t, "list"), Name: []byte("rpush"), Args: [][]byte{[]byte("x")}})
		}
		write, ok := rapid.OneOf(anyWrite(), anyTake()).Draw(t, "write").(op.Idler)
		if !ok || !write.MayIdle() {
			return
		}
		trial := op.Trial{Idler: write}
		answer := f.Read(&trial, now, nil)
		before, evicted := contents(f, now), f.Stats().Evicted // a limit may have been lowered
		want := do(t, f, now, write.(op.Write))[0]
		if !trial.Idles {
			return
		}
		idle++
		answer.Index = 0
		if !sameResults([]op.Result{answer}, []op.Result{want}) {
			t.Fatalf("%+v: without an entry %+v, with one %+v", write, answer, want)
		}
		if after := contents(f, now); !bytes.Equal(before, after) && f.Stats().Evicted == evicted {
			t.Fatalf("%+v changed %s into %s", write, before, after)
		}
	})
	if idle == 0 {
		t.Error("no write was idle")
	}
}

// anyTake returns commands that take elements away.
func anyTake() *rapid.Generator[op.Write] {
	return rapid.Custom(func(t *rapid.T) op.Write {
		words := rapid.SampledFrom([][]string{{"lpop"}, {"rpop", "2"}, {"lrem", "0", "x"}, {"srem", "x"}, {"zpopmin"}, {"hdel", "x", "y"}, {"xack", "g", "1-1"}, {"xgroup|destroy", "g"}}).Draw(t, "command")
		o := op.Element{Key: anyKey().Draw(t, "key"), Name: []byte(words[0])}
		for _, word := range words[1:] {
			o.Args = append(o.Args, []byte(word))
		}
		return o
	})
}

// contents tells of all records that reads see.
func contents(f *FSM, now int64) (all []byte) {
	for _, key := range someKeys {
		res := f.Read(op.Get{Key: []byte(key), Inspect: true}, now, nil)
		res.Index = 0
		all = fmt.Appendf(all, "%s: %+v\n", key, res)
	}
	return all
}
