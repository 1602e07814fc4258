package txns

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func attemptOf(id byte, number uint64) op.Attempt {
	return op.Attempt{ID: bytes.Repeat([]byte{id}, op.TxnIDSize), Number: number, Home: 7, Deadline: 5000}
}

// FuzzTxnBlock decodes any bytes as a transaction's block of a snapshot: they are
// refused, or give the same block again.
func FuzzTxnBlock(f *testing.F) {
	f.Add(NewPart(op.Part{Attempt: attemptOf(1, 1), Keys: [][]byte{[]byte("a")}, Effects: []op.Effect{{Key: []byte("a"), Removes: true}}}).block)
	f.Add(NewPart(op.Part{Attempt: attemptOf(2, 1), Finished: true, Answer: op.Result{Items: []op.Item{{Key: []byte("a"), Version: 3}}}}).block)
	f.Add(NewDecision(op.Decision{Attempt: attemptOf(3, 1), Outcome: op.Committed, Participants: []uint16{1, 2}}).block)
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := Decode(bytes.Clone(b))
		if err != nil {
			return
		}
		if r.Bytes < int64(len(b)) || !bytes.Equal(r.block, b) {
			t.Fatalf("%x became %x, of %d bytes", b, r.block, r.Bytes)
		}
	})
}

// TestAMalformedListOfEndedTransactionsIsRefused.
func TestAMalformedListOfEndedTransactionsIsRefused(t *testing.T) {
	t.Parallel()
	good := appendEnded(nil, &Record{Key: "e\x00\x00\x00\x00", ended: []endedTxn{{at: 5, outcome: op.Aborted}}})
	if r, err := Decode(good); err != nil || len(r.ended) != 1 || r.ended[0].at != 5 {
		t.Fatalf("%+v, %v", r, err)
	}
	wrong := append(good[:len(good)-1:len(good)-1], 7)
	for name, block := range map[string][]byte{"short": good[:len(good)-1], "empty": good[:5], "an outcome of 7": wrong} {
		if _, err := Decode(block); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
