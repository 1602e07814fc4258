package pubsub

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestMessagesThatWereOvertakenAreDropped, so that no message comes after a later one. A node that has started again begins anew.
func TestMessagesThatWereOvertakenAreDropped(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		node := c.node("n2")
		in := node.subscribe(ChannelTopic, "news")
		for _, tt := range []struct {
			start    int64
			sequence uint64
			taken    bool
		}{{5, 1, true}, {5, 3, true}, {5, 2, false}, {5, 3, false}, {5, 4, true}, {4, 1, true}, {4, 1, false}} {
			before := in.Load()
			call := delivery{Start: tt.start, First: tt.sequence, Notices: []Message{publication("news")}}
			if _, err := node.Handle("n9", op.EncodeDetail(call)); err != nil {
				t.Fatal(err)
			}
			if taken := in.Load() > before; taken != tt.taken {
				t.Errorf("message %d of run %d: taken %v, want %v", tt.sequence, tt.start, taken, tt.taken)
			}
		}
		if _, err := node.Handle("n9", []byte{0xc1}); err == nil {
			t.Error("a malformed call was taken")
		}
	})
}
