package exec

import (
	"context"
	"slices"
	"testing"
)

func TestARunCountsTheReceiversOfAChannelOnce(t *testing.T) {
	var messages Messages
	calls := int64(0)
	count := func(context.Context, bool, []byte) int64 { calls++; return calls }
	a, b, shardA := Message{Channel: []byte("a")}, Message{Channel: []byte("b")}, Message{Channel: []byte("a"), Shard: true}
	var got []int64
	for _, m := range []Message{a, a, b, shardA, a, b} {
		got = append(got, messages.Receivers(t.Context(), m, count))
	}
	if want := []int64{1, 1, 2, 3, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("the counts are %v, want %v", got, want)
	}
}
