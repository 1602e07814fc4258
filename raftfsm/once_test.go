package raftfsm_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestReplicasAnswerRepeatsAlike, one of them restored from a snapshot in the middle.
func TestReplicasAnswerRepeatsAlike(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		steady := Limited(1 << 20)
		Open(t, steady, 0)
		moved := Restored(t, Persist(t, TakeSnapshot(t, steady)))
		first := map[uint64][]byte{}
		var floor, sent uint64 = 1, 0
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			c := In(rapid.Uint64Range(floor, sent+3).Draw(t, "sequence"), anyTxn().Draw(t, "txn"))
			if rapid.IntRange(0, 5).Draw(t, "acknowledges") == 0 {
				c.Acknowledged = rapid.Uint64Range(floor, c.Sequence).Draw(t, "acknowledged")
				floor = c.Acknowledged
			}
			sent = max(sent, c.Sequence)
			if rapid.IntRange(0, 5).Draw(t, "moves") == 0 {
				moved = Restored(t, Persist(t, TakeSnapshot(t, moved)))
			}
			got, other := Encoded(Run(t, steady, 0, c)), Encoded(Run(t, moved, 0, c))
			if !bytes.Equal(got, other) || steady.Mark() != moved.Mark() {
				t.Fatalf("%+v: one replica answers %x, the other %x", c, got, other)
			}
			if before, repeated := first[c.Sequence]; repeated && !bytes.Equal(got, before) {
				t.Fatalf("the repeat of %d is answered %x, first it was %x", c.Sequence, got, before)
			}
			first[c.Sequence] = got
		}
	})
}
