package sharedlog

import (
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// cycle stores about twenty segments, and then deletes them as a snapshot would. It returns the next index.
func cycle(t *testing.T, v *View, first uint64) uint64 {
	t.Helper()
	const size = testSegment / 8
	next := first + 140
	for i := first; i < next; i++ {
		store(t, v, entry(i, 1, size))
		synctest.Wait()
	}
	if err := v.DeleteRange(first, next-2); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return next
}

func TestFreedSegmentsAreReusedUntilTheOwnerWantsTheirRoom(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		d := newFakeDisk(1)
		l := openLog(t, d)
		v := createView(t, l, ID{1, 1})
		l.KeepSpare(100 * testSegment)
		next := cycle(t, v, 1)
		if spare := l.SpareBytes(); spare < 15*testSegment {
			t.Fatalf("%d bytes are spare, want 15 segments or more", spare)
		}
		before := d.bytes()
		for range 3 {
			if err := v.DeleteRange(next-1, next-1); err != nil {
				t.Fatal(err)
			}
			next = cycle(t, v, next)
		}
		if grown := d.bytes() - before; grown > 2*testSegment {
			t.Errorf("the files have grown by %d bytes, although there were spare ones", grown)
		}

		l.KeepSpare(0)
		synctest.Wait()
		if spare, all := l.SpareBytes(), d.bytes(); spare != 0 || all > 8*testSegment {
			t.Errorf("%d of %d bytes are spare, want none of eight segments at most", spare, all)
		}
	})
}

func TestSpareSegmentsOfACrashedProcessAreDeleted(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		d := newFakeDisk(1)
		l := openLog(t, d)
		v := createView(t, l, ID{1, 1})
		l.KeepSpare(100 * testSegment)
		last := cycle(t, v, 1) - 1
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		d = d.restart()
		want(t, openLog(t, d), v.id, run(last, last, 1, testSegment/8))
		synctest.Wait()
		if all := d.bytes(); all > 8*testSegment {
			t.Errorf("the log takes %d bytes, want eight segments at most", all)
		}
	})
}
