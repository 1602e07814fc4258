package consensus

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestTheLogWaitsForAnArchiveWithinABound(t *testing.T) {
	t.Parallel()
	t.Run("a store that knows its entries' sizes", func(t *testing.T) { checkRetention(t, 1000+entryOverhead, 0) })
	t.Run("a store that does not", func(t *testing.T) { checkRetention(t, 0, 1000) })
}

// checkRetention has entries that count 1,000 bytes and their overhead, by either measure.
func checkRetention(t *testing.T, knownBytes int64, dataBytes int) {
	l := newAheadLogs(raft.NewInmemStore(), nil, func() bool { return false }, func() {})
	defer l.wait()
	defer l.close()
	l.retention.most = func() int64 { return 100 * (1000 + entryOverhead) }
	l.retention.entryBytes = func(uint64) int64 { return knownBytes }
	for i := range uint64(1000) {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, dataBytes)}); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct{ archived, snapshot, deficit, first uint64 }{ // the deficit is in entries
		{0, 50, 0, 1}, // nothing is known of the archive
		{30, 60, 0, 30},
		{30, 130, 0, 30},
		{30, 131, 0, 131}, // over the bound
		{30, 140, 0, 140}, // the archive needs a base now
		{150, 200, 0, 150},
		{400, 300, 0, 300},
		{400, 450, 100, 400}, // the archived entries free enough of the disk
		{500, 550, 101, 550}, // they do not
	} {
		l.retention.deficit = func() int64 { return int64(step.deficit) * (1000 + entryOverhead) }
		l.retention.from.Store(step.archived)
		first, _ := l.FirstIndex()
		err := l.DeleteRange(first, step.snapshot)
		first, _ = l.FirstIndex()
		if first != step.first || err != nil {
			t.Fatalf("%+v: the log begins at %d, with the error %v", step, first, err)
		}
	}
}

// TestALongEntryIsReadInParts, and has the fingerprint of the whole one. An archive compares those of different replicas and releases.
func TestALongEntryIsReadInParts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newEnsemble(t, 1, staging{machine: func(string) Machine { return SmallMachine(new(tally)) }, snapshotAfter: 1 << 20, log: "shared"})
		defer g.close()
		leader, _ := g.leader()
		command := bytes.Repeat([]byte("abcdefg"), wholeEntryBytes/6)
		applied := leader.Do(t.Context(), command)
		if applied.Err != nil {
			t.Fatal(applied.Err)
		}
		synctest.Wait()
		var got []byte
		err := leader.EntriesInParts(applied.Index-1, func(_ uint64, first []byte, rest *io.LimitedReader) bool {
			if rest == nil {
				t.Fatal("the entry was read at once")
			}
			others, _ := io.ReadAll(rest) // a failure leaves it short
			got = slices.Concat(first, others)
			return false
		})
		if err != nil || !bytes.Equal(got, command) {
			t.Errorf("got %d bytes, and %v; want the %d of the command", len(got), err, len(command))
		}
		fingerprint, err := leader.Fingerprint(applied.Index)
		want := xxhash.Sum64(command) ^ leader.raft.CurrentTerm()
		if err != nil || fingerprint != want {
			t.Errorf("the fingerprint is %x, with %v; want %x", fingerprint, err, want)
		}
	})
}
