package archiver

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/ringraft/ringraft/integration/testkit/memstore"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/shard/source"
)

const (
	testSegmentBytes = 4 << 10
	firstBytes       = 1 << 10
)

// listLog has commands from index 1 on.
type listLog struct {
	source.Log
	commands   [][]byte
	inParts    bool
	remembered uint64 // see Flushes
	rest       *io.LimitedReader
}

func (l *listLog) Flushes(uint64) ([]raftfsm.Flush, uint64) { return nil, l.remembered }
func (l *listLog) DigestAt(uint64) uint64                   { return 0 }
func (l *listLog) Fingerprint(index uint64) (uint64, error) { return index, nil }

func (l *listLog) Entries(after uint64, visit func(uint64, []byte, *io.LimitedReader) bool) error {
	for i, command := range l.commands[after:] {
		l.rest = nil
		if l.inParts && len(command) > firstBytes {
			l.rest = &io.LimitedReader{R: bytes.NewReader(command[firstBytes:]), N: int64(len(command) - firstBytes)}
			command = command[:firstBytes:firstBytes]
		}
		if !visit(after+uint64(i)+1, command, l.rest) {
			break
		}
	}
	return nil
}

func entryOf(valueBytes, touchBytes int, more ...op.Write) []byte {
	var entry op.EntryBuilder
	set := op.Set{Key: []byte("k"), Value: bytes.Repeat([]byte("v"), valueBytes)}
	for _, o := range append([]op.Write{set}, more...) {
		entry.Add(op.AppendCommand(nil, op.Command{Op: o}))
	}
	return entry.Build(1, [][]byte{bytes.Repeat([]byte("t"), touchBytes)})
}

// TestASegmentHasEachEntryWhole, however the log gives it. A long one ends the segment, and is read only during the upload if possible.
func TestASegmentHasEachEntryWhole(t *testing.T) {
	t.Parallel()
	const long = 3 * testSegmentBytes
	flush := op.Flush{Slots: []uint16{0}, Databases: 1}
	for name, c := range map[string]struct {
		log      listLog
		command  []byte
		end      uint64
		streamed bool
		notes    int // of flushes
	}{
		"long":                {log: listLog{inParts: true}, command: entryOf(long, 1), end: 2, streamed: true},
		"long, and in memory": {command: entryOf(long, 1), end: 2},
		"long touches":        {log: listLog{inParts: true}, command: entryOf(long, firstBytes), end: 2},
		"before a snapshot":   {log: listLog{inParts: true, remembered: 2}, command: entryOf(long, 1, flush), end: 2, notes: 1},
		"short, but in parts": {log: listLog{inParts: true}, command: entryOf(2*firstBytes, 1), end: 3},
	} {
		t.Run(name, func(t *testing.T) {
			c.log.commands = [][]byte{entryOf(1, 1), c.command, entryOf(2, 1)}
			objects := memstore.New(nil)
			store, err := archive.Create(t.Context(), objects, "c1", 1)
			if err != nil {
				t.Fatal(err)
			}
			var w archive.SegmentWriter
			if err := w.Begin(store, archive.Position{}); err != nil {
				t.Fatal(err)
			}
			u := logUploader{&replica{destination: &destination{segmentBytes: testSegmentBytes}, log: &c.log}}
			end, err := u.fill(&w, 0, archive.SegmentEnd{Index: 3})
			streamed := c.log.rest != nil && c.log.rest.N > 0
			if err != nil || end.Index != c.end || streamed != c.streamed {
				t.Fatalf("it ends at %d, streamed %t, with %v; want %d, streamed %t", end.Index, streamed, err, c.end, c.streamed)
			}
			segment, _, err := w.Put(t.Context(), end)
			want := c.log.commands[:c.end]
			if err != nil || segment.Bytes != int64(len(slices.Concat(want...))) {
				t.Fatalf("it has %d bytes, with %v", segment.Bytes, err)
			}
			content, notes := unpackSegment(t, objects)
			for i, command := range want {
				if !bytes.Contains(content, command) {
					t.Errorf("it lacks entry %d", i+1)
				}
			}
			if notes != c.notes {
				t.Errorf("got %d notes of flushes, want %d", notes, c.notes)
			}
		})
	}
}

// unpackSegment returns the content of a store's only segment, and counts the notes of flushes.
func unpackSegment(t *testing.T, store *memstore.Store) (content []byte, notes int) {
	for name, object := range store.Objects() {
		if strings.HasPrefix(name, "flushes/") {
			notes++
		}
		if !strings.HasPrefix(name, "log/") {
			continue
		}
		var err error
		content, err = io.ReadAll(s2.NewReader(bytes.NewReader(object)))
		if err != nil {
			t.Fatal(err)
		}
	}
	return content, notes
}
