package raftfsm_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestARestoreTakesNoValueThatItCannotRead(t *testing.T) {
	t.Parallel()
	source, d := NewFSM(), TestDictionaries()[0]
	Do(t, source, 1, StoreDictionary(d), CompressedSet(d, "k", 500))
	whole := refillsOf(t, source, 9)[1].(groupop.Refill)
	alone, damaged := whole, whole
	alone.Records = whole.Records[1:]
	damaged.Records = []op.Adopted{whole.Records[0], whole.Records[1]}
	damaged.Records[1].Value = damaged.Records[1].Value[:30]

	w := NewTwins(CurrentSettings(20_000))
	w.Do(t, 1, Set("old", strings.Repeat("v", 19_500))) // so one twin reads the records from its log
	results := w.Do(t, 1, alone, damaged, whole, groupop.Suspend{Restore: 9})
	if results[0].Err == nil || results[1].Err == nil || results[2].Err != nil {
		t.Fatalf("without the dictionary: %v; damaged: %v; whole: %v", results[0].Err, results[1].Err, results[2].Err)
	}
	w.Do(t, 1, groupop.EndRestore{Restore: 9, Done: true})
	got, want := Get(Restored(t, Persist(t, TakeSnapshot(t, w.Logged))), "k", 1), Get(source, "k", 1)
	if w.Reread == 0 || !bytes.Equal(got.Value, want.Value) || got.Version != want.Version {
		t.Errorf("%d entries were read again, and the key has version %d and %q", w.Reread, got.Version, got.Value)
	}
}
