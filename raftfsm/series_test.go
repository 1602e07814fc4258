package raftfsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestIdleWritesAnswerAsTheLogWould: what is answered without an entry changes nothing, and has the
// answer that an entry would give.
func TestIdleWritesAnswerAsTheLogWould(t *testing.T) {
	t.Parallel()
	idle := 0
	rapid.Check(t, func(t *rapid.T) {
		f := Limited(5000)
		for range 3 {
			ApplyEntry(t, f, anyEntry(f.Time(), 0).Draw(t, "entry").encode())
		}
		now := f.Time()
		if rapid.Bool().Draw(t, "with a list") {
			Do(t, f, now, op.Element{Key: anyKey().Draw(t, "list"), Name: []byte("rpush"), Args: [][]byte{[]byte("x")}})
		}
		write, ok := rapid.OneOf(anyWrite(), anyTake()).Draw(t, "write").(op.Idler)
		if !ok || !write.MayIdle() {
			return
		}
		trial := op.Trial{Idler: write}
		answer := Read(f, &trial, now, nil)
		before, evicted := contents(f, now), f.Stats().Evicted // a limit may have been lowered
		want := Do(t, f, now, write.(op.Write))[0]
		if !trial.Idles {
			return
		}
		idle++
		answer.Index = 0
		if !SameResults([]op.Result{answer}, []op.Result{want}) {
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
func contents(f *raftfsm.FSM, now int64) (all []byte) {
	for _, key := range someKeys {
		res := Read(f, op.Get{Key: []byte(key), Inspect: true}, now, nil)
		res.Index = 0
		all = fmt.Appendf(all, "%s: %+v\n", key, res)
	}
	return all
}
