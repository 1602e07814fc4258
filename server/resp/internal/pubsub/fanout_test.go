package pubsub

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestMessagesThatWereOvertakenAreDropped, so that no message comes after a later one. A node that has started again begins anew.
func TestMessagesThatWereOvertakenAreDropped(t *testing.T) {
	t.Parallel()
	h := New(nil, nil)
	for _, tt := range []struct {
		start  int64
		number uint64
		taken  bool
	}{{5, 1, true}, {5, 3, true}, {5, 2, false}, {5, 3, false}, {5, 4, true}, {4, 1, true}, {4, 1, false}} {
		answer, err := h.Handle("n2", op.EncodeDetail(delivery{Start: tt.start, Number: tt.number, Notices: []Message{{}}}))
		if taken := err == nil && len(answer) > 0; taken != tt.taken {
			t.Errorf("call %d of run %d: taken %v, want %v", tt.number, tt.start, taken, tt.taken)
		}
	}
	if _, err := h.Handle("n2", []byte{0xc1}); err == nil {
		t.Error("a malformed call was taken")
	}
}
