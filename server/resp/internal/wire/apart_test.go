package wire

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

func TestAReplyWithValuesApartIsTheSameText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plain := Reply{Proto: 2}
		apart := Reply{Proto: 2, Most: MaxReply, MaySpool: true}
		sizes := rapid.SliceOfN(rapid.SampledFrom([]int{0, 7, shortestApart - 1, shortestApart, 300_000, apartFrom}), 1, 12).Draw(t, "sizes")
		for i, size := range sizes {
			value := bytes.Repeat([]byte{byte('a' + i)}, size)
			switch rapid.IntRange(0, 2).Draw(t, "kind") {
			case 0:
				plain.Bulk(value)
				apart.LastingRecord(value, true)
			case 1:
				plain.Bulk(value)
				apart.Bulk(value)
				clear(value)
			default:
				before := len(apart.B)
				apart.Bulk(value)
				apart.Truncate(before)
			}
		}
		if apart.Over || len(apart.B) > apartFrom+len(sizes)*(shortestApart+HeadSize) {
			t.Fatalf("the text has %d bytes; over the limit: %t", len(apart.B), apart.Over)
		}
		got := apart.B
		if spooled := apart.TakeSpooled(0); spooled != nil {
			got, _ = io.ReadAll(iotest.HalfReader(spooled))
			if spooled.Size != len(got) || spooled.Memory < len(got) {
				t.Fatalf("a reply of %d bytes claims %d, and a memory of %d", len(got), spooled.Size, spooled.Memory)
			}
		}
		if !bytes.Equal(got, plain.B) {
			t.Fatalf("the reply of %d bytes differs from the plain one of %d", len(got), len(plain.B))
		}
	})
}

func TestValuesApartCountTowardsTheLimit(t *testing.T) {
	r := Reply{Proto: 2, Most: 4 * apartFrom, MaySpool: true}
	value := make([]byte, apartFrom)
	for i := range 4 {
		r.LastingRecord(value, true)
		if want := i == 3; r.Over != want {
			t.Errorf("after %d values: over the limit is %t", i+1, r.Over)
		}
	}
}
