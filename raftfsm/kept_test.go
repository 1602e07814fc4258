package raftfsm_test

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestOnceIsDoneOnceAndKeepsItsAnswer: under pressure of memory and deadlines, what is
// done leaves its answer, a repeat gets that and changes nothing, and what is refused
// leaves no trace.
func TestOnceIsDoneOnceAndKeepsItsAnswer(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f := Limited(rapid.Int64Range(600, 3000).Draw(t, "limit"))
		time := int64(0)
		for _, c := range rapid.SliceOfN(anyWrite(), 0, 15).Draw(t, "before") {
			time += rapid.Int64Range(0, 20).Draw(t, "later")
			Do(t, f, time, c)
		}
		time += rapid.Int64Range(0, 20).Draw(t, "later")
		o := OnceOf(anyTxn().Draw(t, "txn"))
		o.Rationed = rapid.Bool().Draw(t, "rationed")
		before := f.State().Records().Versions()
		first := Do(t, f, time, o)[0]
		_, kept := f.State().Lookup(o.Key)
		nothing := first.Err != nil || first.Unmet && len(o.Txn.Else) == 0
		if kept == nothing {
			t.Fatalf("%+v, and an answer is kept: %v", first, kept)
		}
		if nothing {
			if f.State().Records().Versions() != before {
				t.Fatal("nothing was done, but a slot's version went on")
			}
			return
		}
		after := f.State().Records().Versions()
		again := Do(t, f, time+999, o)[0]
		mark, answer, err := txnop.SplitKept(again.Value)
		if err != nil || !again.Found || !bytes.Equal(mark, o.Mark) {
			t.Fatalf("again: %+v, %v", again, err)
		}
		if f.State().Records().Versions() != after {
			t.Fatal("a repeat changed something")
		}
		first.Index = 0
		if got, want := normal(answer), normal(first); !reflect.DeepEqual(got, want) {
			t.Fatalf("kept %+v, answered %+v", got, want)
		}
	})
}

// normal is res as it is after its way over the wire.
func normal(res op.Result) op.Result {
	again, err := op.DecodeResult(res.AppendTo(nil))
	if err != nil {
		panic(err)
	}
	return again
}
