package sharedlog

import (
	"fmt"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// TestPowerCutsLeaveABeginning: of what need not be on disk, the last entries can be gone. What group 0 has stored is there, and so
// is all that was stored before.
func TestPowerCutsLeaveABeginning(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			d := newFakeDisk(seed)
			l, err := open(t.Context(), d, Config{SegmentBytes: testSegment})
			if err != nil {
				t.Fatal(err)
			}
			strict, lax := createView(t, l, ID{0, 1}), createView(t, l, ID{1, 1})
			if err := l.SetDurability([]Durability{InSystem, InMemory}[seed%2]); err != nil {
				t.Fatal(err)
			}
			all := run(1, 60, 1, 300) // of several segments
			for i, e := range all {
				store(t, lax, e)
				if i == 40 {
					store(t, strict, run(1, 3, 1, 100)...)
				}
			}
			cut := d.restart() // before Close puts the rest on disk
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			l, err = open(t.Context(), cut, Config{SegmentBytes: testSegment, Torn: true})
			if err != nil {
				t.Fatal(err)
			}
			want(t, l, strict.id, run(1, 3, 1, 100))
			left, err := readState(l, lax.id)
			if err != nil || len(left) < 41 || !left.same(all[:len(left)]) {
				t.Errorf("%v, %v are left of %v", left, err, all)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			want(t, openLog(t, cut.restart()), lax.id, left)
		})
	}
}

// TestStrongerDurabilityHoldsForAllEntries: when SetDurability has returned, the disk has what was stored before.
func TestStrongerDurabilityHoldsForAllEntries(t *testing.T) {
	t.Parallel()
	for _, before := range []Durability{InSystem, InMemory} {
		d := newFakeDisk(1)
		l := openLog(t, d)
		v := createView(t, l, ID{1, 1})
		if err := l.SetDurability(before); err != nil {
			t.Fatal(err)
		}
		store(t, v, run(1, 5, 1, 300)...)
		if err := l.SetDurability(OnDisk); err != nil {
			t.Fatal(err)
		}
		want(t, openLog(t, d.restart()), v.id, run(1, 5, 1, 300))
	}
}

// lateFile writes nothing until somebody has read from it.
type lateFile struct {
	file
	once sync.Once
	read chan struct{}
}

func (f *lateFile) ReadAt(b []byte, off int64) (int, error) {
	defer f.once.Do(func() { close(f.read) })
	return f.file.ReadAt(b, off)
}

func (f *lateFile) WriteAt(b []byte, off int64) (int, error) {
	<-f.read
	return f.file.WriteAt(b, off)
}

func TestAnUnwrittenEntryIsReadAfterTheDurabilityHasChanged(t *testing.T) {
	t.Parallel()
	l := openLog(t, newFakeDisk(1))
	v := createView(t, l, ID{1, 1})
	seg := l.chain.last()
	seg.file = &lateFile{file: seg.file, read: make(chan struct{})}
	if err := l.SetDurability(InMemory); err != nil {
		t.Fatal(err)
	}
	store(t, v, run(1, 1, 1, 10)...)
	if err := l.SetDurability(InSystem); err != nil {
		t.Fatal(err)
	}
	if err := v.GetLog(1, new(raft.Log)); err != nil {
		t.Error(err)
	}
}
