package collection

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// TestADenseStreamReturnsWhatWasImported has more lists of names than a stream shares, and longer ones.
func TestADenseStreamReturnsWhatWasImported(t *testing.T) {
	for _, length := range []int{0, 200} {
		var s StreamPairs
		for i := range 400 {
			s.Entry([2]uint64{uint64(i), 1}, [][]byte{fmt.Append(nil, i%50), nil, []byte(strings.Repeat("n", length)), fmt.Append(nil, i)})
		}
		stream := tree.New(memory{})
		Find([]byte("stream|copy")).Do(&Call{Tree: stream, DensePages: true, AnyLayout: true}, s.Args)
		if got := mustDo(t, stream, 0, "stream|pairs").List; !slices.EqualFunc(got, s.Args, bytes.Equal) {
			t.Errorf("names of %d bytes: %q; want %q", length, got, s.Args)
		}
		if n := len(stream.Note()); n == 0 || n > maxNameBytes {
			t.Errorf("names of %d bytes: the note has %d; want 1 to %d", length, n, maxNameBytes)
		}
	}
}

// FuzzSharedNames wants a well-formed entry, however damaged the stored one and the note are.
func FuzzSharedNames(f *testing.F) {
	f.Add([]byte("\x02\x01a\x04\x01b\x01c"), []byte("\x01\x01x\x00"))
	f.Fuzz(func(t *testing.T, note, stored []byte) {
		c := Call{Tree: tree.New(memory{})}
		c.SetNote(note)
		if fields := c.stream().appendFields(nil, stored); storedFields(stored).sharesNames() && !isEntry(fields) {
			t.Fatalf("%q is no entry", fields)
		}
	})
}
