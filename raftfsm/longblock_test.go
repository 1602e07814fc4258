package raftfsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestLongBlocksAreWrittenAndReadInParts(t *testing.T) {
	t.Parallel()
	f := newFSM()
	for i := range 1000 {
		do(t, f, 0, set(fmt.Sprint("{s}", i), strings.Repeat("v", 3*i)))
	}
	want, snap := f.Mark().Digest, takeSnapshot(t, f).(*snapshot)
	var most int64
	writes := 0
	s := sink{onWrite: func() {
		writes++
		for i := writes; i < 1100; i += 20 {
			do(t, f, 0, set(fmt.Sprint("{s}", i), "new"))
		}
		most = max(most, snap.Preserved())
	}}
	if err := snap.Persist(&s); err != nil || most == 0 || snap.Preserved() != 0 {
		t.Fatalf("%v; it preserved %d bytes at most, and %d at the end", err, most, snap.Preserved())
	}
	if got := restored(t, s.Bytes()).Mark().Digest; got != want {
		t.Errorf("digest %016x, want %016x", got, want)
	}
	for at := 1; at < s.Len(); at += at/3 + 1 {
		flipped := bytes.Clone(s.Bytes())
		flipped[at] ^= 0x40
		for _, damaged := range [][]byte{flipped, flipped[:at]} {
			if _, _, err := f.Load(bytes.NewReader(damaged)); err == nil {
				t.Errorf("damage at byte %d of %d is not noticed", at, len(damaged))
			}
		}
	}
}
