package txnop_test

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/samples"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Pieces join to their operation at any feature level. From level Compression on, a leader finds each string that it may compress.
func TestALeaderFindsTheStringsInPieces(t *testing.T) {
	t.Parallel()
	memory := make([]byte, 3<<20)
	rapid.Check(t, func(t *rapid.T) {
		var ops []op.Op
		suitable := 0
		for i, length := range rapid.SliceOfN(rapid.SampledFrom([]int{0, 200, 200, 600_000, 1 << 20, len(memory)}), 1, 6).Draw(t, "lengths") {
			ops = append(ops, op.Set{Key: []byte{byte(i)}, Value: memory[:length]})
			if length > 0 && length < len(memory) {
				suitable++
			}
		}
		for i := range rapid.SampledFrom([]int{0, 200}).Draw(t, "deletes") { // long lists are encoded in another way
			ops = append(ops, op.Delete{Key: []byte{0, byte(i)}})
		}
		attempt := op.Attempt{ID: samples.TxnID(1), Number: 1, Deadline: 1}
		compares := []op.Compare{{Key: []byte("k"), Cond: op.Cond{Kind: op.CondAbsent}}}
		half := len(ops) / 2
		o := []op.Write{
			txnop.Txn{Compares: compares, Then: ops[:half], Else: ops[half:]},
			txnop.Prepare{Attempt: attempt, Compares: compares, Ops: ops},
			txnop.Decide{Attempt: attempt, Commit: true, Ops: ops},
		}[rapid.IntRange(0, 2).Draw(t, "kind")]
		limits := op.Limits{MaxValue: op.MaxValueLimit}
		pieces, _, err := txnop.Stage(o, 1, limits)
		if err != nil {
			t.Fatal(err)
		}

		var joined [][]byte
		found := 0
		count := op.Compressor(func(_, _ []byte) []byte {
			found++
			return nil
		})
		for _, piece := range pieces {
			sent, malformed := opcodec.Decode(op.Append(nil, piece))
			if malformed != nil || op.Check(sent, limits) != nil {
				t.Fatalf("a piece is refused: %v, %v", malformed, op.Check(piece, limits))
			}
			opcodec.Write(count, sent)
			joined = append(joined, sent.(op.Attach).Value)
		}
		if same := bytes.Equal(slices.Concat(joined...), op.Append(nil, o)); !same || found != suitable {
			t.Errorf("the pieces join to the operation: %t; they show %d strings, want %d", same, found, suitable)
		}
	})
}
