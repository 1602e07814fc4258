package wire

import (
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

func TestCompleteCommandsParseAsTheyDoByteByByte(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfN(rapid.StringMatching(`[a$*1\r\n]{0,12}`), 1, 4).Draw(t, "arguments")
		sent := []byte(bulks(texts...))
		for cut := range sent {
			if _, size := ParseCommand(sent[:cut]); size != 0 {
				t.Fatalf("%q is taken for complete", sent[:cut])
			}
		}
		damaged := rapid.Bool().Draw(t, "damaged")
		if damaged {
			sent[rapid.IntRange(0, len(sent)-1).Draw(t, "at")] = rapid.SampledFrom([]byte("$*-019\r\n")).Draw(t, "byte")
		}
		args, size := ParseCommand(sent)
		if !damaged && size != len(sent) {
			t.Fatalf("%q has the size %d", sent, size)
		}
		if size == 0 {
			return
		}
		slow, err := newTestReader(iotest.OneByteReader(strings.NewReader(string(sent[:size])))).Next()
		if err != nil || !slices.EqualFunc(args, slow, slices.Equal) {
			t.Fatalf("%q parses as %q, but byte by byte as %q, %v", sent, args, slow, err)
		}
	})
}
