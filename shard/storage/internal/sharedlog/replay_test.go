package sharedlog

import (
	"slices"
	"testing"
)

func TestSegmentsWithMoreRecordsThanAreReadAheadReplayInOrder(t *testing.T) {
	t.Parallel()
	d := newFakeDisk(1)
	l := openLog(t, d)
	id := ID{1, 1}
	v := createView(t, l, id)
	entries := run(1, 3*(mostReadAhead+10), 1, 0)
	for flush := range slices.Chunk(entries, mostReadAhead+10) { // each gets a segment of its size
		store(t, v, flush...)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	want(t, openLog(t, d), id, entries)
}
