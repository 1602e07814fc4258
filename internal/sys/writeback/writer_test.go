package writeback

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestAFileSharesTheDiskWithTheLog uses a disk of 128 MiB/s, of which the log takes its part first.
func TestAFileSharesTheDiskWithTheLog(t *testing.T) {
	const diskRate, size = 128 << 20, 256 << 20
	for name, tc := range map[string]struct {
		logRate     float64 // bytes/s
		busy        float64 // the share of the time in which the file has the disk
		largestPart int
	}{
		"an idle log costs no time":        {0, 1, PartBytes},
		"a log in use gets half the time":  {1 << 20, 0.5, PartBytes},
		"a busy log makes the parts large": {diskRate / 2, 0.6, largestPart},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var pending bytes.Buffer
				var busy time.Duration
				var largest int
				start := time.Now()
				w := NewWriter(Config{To: &pending, Logged: func() int64 { return int64(time.Since(start).Seconds() * tc.logRate) }})
				w.flush = func(*os.File) error {
					took := time.Duration(float64(pending.Len()) / (diskRate - tc.logRate) * float64(time.Second))
					time.Sleep(took)
					busy += took
					largest = max(largest, pending.Len())
					pending.Reset()
					return nil
				}
				if n, err := w.Write(make([]byte, size)); n != size || err != nil {
					t.Fatalf("%d bytes written, %v", n, err)
				}
				share := float64(busy) / float64(time.Since(start))
				if share < tc.busy || share > tc.busy+0.15 || largest != tc.largestPart {
					t.Errorf("the file had the disk for %.2f of the time, with up to %d bytes; want %.2f and %d", share, largest, tc.busy, tc.largestPart)
				}
			})
		})
	}
}

func TestWritingEndsWithoutRoom(t *testing.T) {
	t.Parallel()
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var room error
	w := NewWriter(Config{File: f, Room: func() error { return room }})
	content := bytes.Repeat([]byte("abc"), PartBytes)
	if _, err := w.Write(content); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the file has %d bytes of %d, %v", len(got), len(content), err)
	}
	room = errors.New("disk full")
	if n, err := w.Write(content); n != PartBytes || !errors.Is(err, room) {
		t.Errorf("%d bytes written, %v; want one part and %v", n, err, room)
	}
}
