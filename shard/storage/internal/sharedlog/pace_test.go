package sharedlog

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// zeroCounter is a disk that counts the bytes that zero new files.
type zeroCounter struct {
	*fakeDisk
	zeroed atomic.Int64
}

type zeroCountedFile struct {
	file
	disk *zeroCounter
}

func (d *zeroCounter) create(name string) (file, error) {
	f, err := d.fakeDisk.create(name)
	return zeroCountedFile{f, d}, err
}

func (f zeroCountedFile) WriteAt(b []byte, off int64) (int, error) {
	if bytes.Count(b, []byte{0}) == zeroPiece {
		f.disk.zeroed.Add(zeroPiece)
	}
	return f.file.WriteAt(b, off)
}

func TestTheNextSegmentIsZeroedInStepWithTheWrites(t *testing.T) {
	t.Parallel()
	const segment, entrySize = 2 << 20, 20 << 10
	bubble.Test(t, func(t *testing.T) {
		d := &zeroCounter{fakeDisk: newFakeDisk(1)}
		l, err := open(t.Context(), d, Config{SegmentBytes: segment})
		if err != nil {
			t.Fatal(err)
		}
		v := createView(t, l, ID{1, 1})
		synctest.Wait()
		const entries = 3 * segment / 2 / entrySize // the second segment is nearly half full then
		for i := range uint64(entries) {
			before := d.zeroed.Load()
			store(t, v, entry(i+1, 1, entrySize))
			synctest.Wait()
			if zeroed := d.zeroed.Load() - before; zeroed > zeroStep {
				t.Fatalf("%d bytes were zeroed beside entry %d, want one step at most", zeroed, i+1)
			}
		}
		time.Sleep(time.Second)
		if zeroed := d.zeroed.Load(); zeroed != 3*segment {
			t.Errorf("%d bytes are zeroed after a pause, want three segments", zeroed)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestAWriteThatNeedsTheNextSegmentEndsThePauses(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l, err := open(t.Context(), newFakeDisk(1), Config{SegmentBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		v := createView(t, l, ID{1, 1})
		synctest.Wait()
		store(t, v, entry(1, 1, 2<<20))
		synctest.Wait()
		if err := l.Close(); err != nil || time.Since(begun) != 0 {
			t.Errorf("closed after %v of pauses: %v", time.Since(begun), err)
		}
	})
}
