package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

// longestWrite is a file that notes its longest write.
type longestWrite struct {
	bytes.Buffer
	longest int
}

func (w *longestWrite) Write(b []byte) (int, error) {
	w.longest = max(w.longest, len(b))
	return w.Buffer.Write(b)
}

// A node writes dumps itself, so further copies of a large collection could exhaust its memory.
func TestALargeCollectionIsWrittenPartByPart(t *testing.T) {
	const count, perPart = 1000, 10
	for _, kind := range []Type{List, Sorted, Hash} {
		whole := Part{Type: kind, DB: 3, Key: []byte("k"), Deadline: 9000}
		for i := range count {
			whole.Elements = append(whole.Elements, Element{Name: fmt.Appendf(nil, "%01000d", i), Value: []byte("v"), Score: float64(i)})
		}
		if kind == Hash {
			whole.Elements[200].Deadline = 7000
			whole.Elements[500].Deadline = 5000
		}
		read := func(visit Visitor) (err error) {
			for from := 0; from < count && err == nil; from += perPart {
				p := whole
				p.From = from
				p.More = from+perPart < count
				p.Elements = whole.Elements[from : from+perPart : from+perPart]
				err = visit(&p)
			}
			return err
		}
		var got, want longestWrite
		inParts, atOnce := NewWriter(&got, Redis), NewWriter(&want, Redis)
		outline, err := inParts.WriteParts(read)
		if err := errors.Join(err, inParts.Close(), atOnce.Write(&whole), atOnce.Close()); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got.Bytes(), want.Bytes()) || outline.HasFieldDeadlines() != (kind == Hash) {
			t.Errorf("%s: the file differs from that of the whole key", kind)
		}
		if got.longest > 100<<10 || len(outline.Elements) > perPart {
			t.Errorf("%s: one write has %d bytes, and %d elements were kept", kind, got.longest, len(outline.Elements))
		}
	}
}
