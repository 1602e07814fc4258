package handlers

import (
	"slices"
	"testing"
)

func TestManyKeysOrManyBytesMakeALongCommand(t *testing.T) {
	for _, c := range []struct {
		keys, length int
		want         bool
	}{
		{8192, 30, false},
		{8193, 30, true},
		{2048, 8192, false},
		{2048, 8193, true},
	} {
		got := takeLong(slices.Repeat([][]byte{make([]byte, c.length)}, c.keys))
		if got != c.want {
			t.Errorf("%d keys of %d bytes: long is %v, want %v", c.keys, c.length, got, c.want)
		}
	}
}
