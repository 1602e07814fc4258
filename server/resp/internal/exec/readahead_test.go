package exec

import (
	"fmt"
	"testing"
)

func TestBlocksGrowOnlyWithTheTripsForTheirOwnCollection(t *testing.T) {
	t.Parallel()
	var ahead readAhead
	large := []byte("large")
	for i := range 1000 {
		ahead.noteTrip(large)
		small := fmt.Append(nil, "small", i)
		ahead.noteTrip(small)
		if first, count := ahead.block(small, 5); first != 5 || count != 1 {
			t.Fatalf("after one trip, %s gets %d pages from %d on, want only page 5", small, count, first)
		}
	}
	if first, count := ahead.block(large, 100); first != 64 || count != 64 {
		t.Errorf("after 1000 trips, a collection gets %d pages from %d on, want 64 from 64 on", count, first)
	}
}
