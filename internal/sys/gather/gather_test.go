package gather

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestPiecesAreTheMessage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b Buffer
		var want []byte
		copied := 0
		for i, size := range rapid.SliceOfN(rapid.SampledFrom([]int{0, 1, 100, Long - 1, Long, Long + 1}), 0, 5).Draw(t, "sizes") {
			data := bytes.Repeat([]byte{byte(i)}, size)
			b.Append(data)
			want = append(want, data...)
			if size < Long {
				copied += size
			}
		}
		if b.Len() != len(want) || len(b.B) != copied {
			t.Fatalf("%d bytes, of which %d are copies; want %d and %d", b.Len(), len(b.B), len(want), copied)
		}
		from := rapid.IntRange(0, len(want)).Draw(t, "from")
		var got []byte
		_ = b.Each(from, func(piece []byte) error {
			got = append(got, piece...)
			return nil
		})
		if !bytes.Equal(got, want[from:]) || !bytes.Equal(b.Bytes(), want) {
			t.Fatalf("the %d bytes from %d on differ from the %d that were appended", len(got), from, len(want)-from)
		}
	})
}
