package sharedlog

import (
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/gather"
)

func randomEntry(index uint64, size int) *raft.Log {
	e := entry(index, 1, 0)
	e.Data = make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(index)}).Read(e.Data)
	return e
}

// readInParts calls meanwhile between opening an entry and reading its rest.
func readInParts(v *View, index uint64, meanwhile func()) (got *raft.Log, inParts bool, err error) {
	got = new(raft.Log)
	rest, err := v.OpenEntry(index, got)
	if rest == nil {
		return got, false, err
	}
	meanwhile()
	others := make([]byte, rest.N)
	_, err = io.ReadFull(rest, others)
	got.Data = append(got.Data, others...)
	return got, true, err
}

func TestAnEntryInPartsIsTheSame(t *testing.T) {
	t.Parallel()
	for _, durability := range []Durability{OnDisk, InSystem, InMemory} {
		l := openLog(t, newFakeDisk(1))
		v := createView(t, l, ID{1, 1})
		if err := l.SetDurability(durability); err != nil {
			t.Fatal(err)
		}
		index := uint64(0)
		for size := firstPartBytes - 40; size <= firstPartBytes; size++ {
			index++
			stored := randomEntry(index, size)
			store(t, v, stored)
			got, inParts, err := readInParts(v, index, func() {})
			if err != nil || !sameEntry(got, stored) || inParts != (v.EntryBytes(index) > firstPartBytes) {
				t.Fatalf("%d bytes: got %d, in parts %t, and %v", size, len(got.Data), inParts, err)
			}
		}
		_, _, err := readInParts(v, index+1, func() {})
		if !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("behind the end: got %v, want %v", err, raft.ErrLogNotFound)
		}
	}
}

func TestAnEntryInPartsIsReadWhereItHasMoved(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := openLog(t, newFakeDisk(1))
		idle, busy := createView(t, l, ID{1, 1}), createView(t, l, ID{2, 1})
		stored := randomEntry(1, 2*firstPartBytes)
		store(t, idle, stored)
		got, inParts, err := readInParts(idle, 1, func() {
			first, _ := idle.at(1)
			for i := uint64(1); l.chain.get(first.segment) != nil; i++ {
				if i > 1000 {
					t.Fatal("the entry is not moved")
				}
				store(t, busy, entry(i, 1, firstPartBytes))
				if err := busy.DeleteRange(i, i); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
		})
		if err != nil || !inParts || !sameEntry(got, stored) {
			t.Errorf("got %d bytes, in parts %t, and %v", len(got.Data), inParts, err)
		}
	})
}

func TestDamageOfAnEntryInPartsIsReported(t *testing.T) {
	t.Parallel()
	d := newFakeDisk(1)
	v := createView(t, openLog(t, d), ID{1, 1})
	store(t, v, randomEntry(1, 2*firstPartBytes))
	p, _ := v.at(1)
	record := d.names[segmentName(p.segment)].current[p.off:][:p.size]
	offsets := []int{firstPartBytes - 1, firstPartBytes, len(record) - 1}
	for offset := range 40 {
		offsets = append(offsets, offset)
	}
	for _, offset := range offsets {
		record[offset] ^= 1
		_, _, err := readInParts(v, 1, func() {})
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("at byte %d: got %v, want %v", offset, err, ErrCorrupt)
		}
		record[offset] ^= 1
	}
}

func TestLongEntriesAreWrittenWithoutACopy(t *testing.T) {
	t.Parallel()
	for _, segmentBytes := range []int{testSegment, 16 * gather.Long} {
		d, id := newFakeDisk(1), ID{1, 1}
		l, err := open(t.Context(), d, Config{SegmentBytes: segmentBytes})
		if err != nil {
			t.Fatal(err)
		}
		v := createView(t, l, id)
		var all state
		for _, sizes := range [][]int{{gather.Long}, {5, gather.Long + 3, gather.Long + 1, 0}, {gather.LongEntry - 1, gather.LongEntry, gather.Long + 2}} {
			first := len(all)
			for _, size := range sizes {
				all = append(all, randomEntry(uint64(len(all)+1), size))
			}
			store(t, v, all[first:]...)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		want(t, openLog(t, d), id, all)
	}
	var b gather.Buffer
	appendEntry(&b, ID{1, 1}, randomEntry(1, gather.LongEntry))
	if len(b.B) > 100 {
		t.Errorf("%d bytes of a long entry were copied", len(b.B))
	}
}

func TestABatchOfEntriesIsCopiedOnce(t *testing.T) {
	const count, size = 32, 100_000
	once := allocs.By(func() { _ = slices.Grow([]byte(nil), count*size) }) // the race detector doubles it
	v := createView(t, openLog(t, newFakeDisk(1)), ID{1, 1})
	var entries []*raft.Log
	for i := range uint64(count) {
		entries = append(entries, randomEntry(i+1, size))
	}
	allocated := allocs.By(func() { v.encode(&gather.Buffer{}, entries) })
	if limit := once * 5 / 4; allocated > limit {
		t.Errorf("%d bytes of entries allocate %d, want at most %d", count*size, allocated, limit)
	}
}
