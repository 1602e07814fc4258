package sharedlog

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// writtenBytes returns what the kernel has counted for this process.
func writtenBytes(t *testing.T) (bytes int64) {
	t.Helper()
	counts, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skipf("the kernel counts no writes: %v", err)
	}
	_, rest, _ := strings.Cut(string(counts), "\nwrite_bytes:")
	if _, err := fmt.Sscan(rest, &bytes); err != nil {
		t.Fatal(err)
	}
	return bytes
}

// The test is not parallel, since it counts the writes of the whole process.
func TestASmallEntryWritesOnePage(t *testing.T) {
	const entries, segment = 200, 256 << 10
	l, err := Open(t.Context(), t.TempDir(), Config{SegmentBytes: segment})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	id := ID{1, 1}
	if err := l.Create(id); err != nil {
		t.Fatal(err)
	}
	before := writtenBytes(t)
	for i := range uint64(entries) {
		if err := l.view(id).StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	page := int64(os.Getpagesize())
	if got, most := writtenBytes(t)-before, entries*page*3/2+segment; got > most { // with the zeros of the next segment
		t.Errorf("%d bytes were written, want at most %d", got, most)
	}
}
