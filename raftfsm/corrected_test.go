package raftfsm_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// readInLog does a command that reads as a part of an entry.
func readInLog(t Failer, f *raftfsm.FSM, key, name string, args ...string) op.Result {
	return Do(t, f, 1, txnop.Series{Ops: []op.Op{op.Elements(Element(key, name, args...))}})[0].Results[0]
}

// onlyIfCorrected wants something to hold with the setting Corrected, and not without it: old logs must do what they did.
func onlyIfCorrected(t *testing.T, maxBytes int64, holds func(f *raftfsm.FSM) bool) {
	t.Helper()
	for _, corrected := range []bool{false, true} {
		if got := holds(Configured(t, maxBytes, corrected)); got != corrected {
			t.Errorf("corrected: %v, but it holds: %v", corrected, got)
		}
	}
}

func TestALongBacklogNeedsNoRoom(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	onlyIfCorrected(t, 12<<20, func(f *raftfsm.FSM) bool {
		Do(t, f, 1, Element("s", "xgroup|create", "g", "0", "mkstream"))
		Do(t, f, 1, slices.Repeat([]op.Write{Element("s", "xadd", "*", "f", strings.Repeat("v", 100))}, 35_000)...)
		res := Do(t, f, 1, Element("s", "xreadgroup g c 0"), Element("s", "xreadgroup g c >"))
		return res[0].Err == nil && res[1].Err == nil
	})
}

func TestALockBringsNoExpiredCollectionBack(t *testing.T) {
	t.Parallel()
	onlyIfCorrected(t, 1<<30, func(f *raftfsm.FSM) bool {
		attempt := AttemptOf(1, 1)
		Do(t, f, 1, Element("k", "hset f v"), op.Expire{Key: []byte("k"), TTL: 10})
		Do(t, f, 20, txnop.Prepare{Attempt: attempt, Ops: []op.Op{Element("k", "hset g w")}}, groupop.Sweep{Limit: 8}, txnop.Finish{Attempt: attempt})
		return !Read(f, op.Stat{Key: []byte("k")}, 20, nil).Found
	})
}

func TestCollectionsWithTheSameSeedShareNoPages(t *testing.T) {
	t.Parallel()
	push := func(key string) op.Element { return Element(key, "rpush", slices.Repeat([]string{key}, 1000)...) }
	prepare := func(id byte, ops ...op.Op) op.Write { return txnop.Prepare{Attempt: AttemptOf(id, 1), Ops: ops} }
	finish := func(id byte) op.Write { return txnop.Finish{Attempt: AttemptOf(id, 1), Commit: true} }
	a, b := push("{k}a"), push("{k}b")
	for _, ops := range [][]op.Write{
		{prepare(1, a, b), finish(1)},
		{prepare(1, a), prepare(2, b), finish(1), finish(2)},
		{prepare(1, b), a, finish(1)},
	} {
		onlyIfCorrected(t, 1<<30, func(f *raftfsm.FSM) bool {
			Do(t, f, 1, ops...)
			return string(readInLog(t, f, "{k}a", "lindex", "500").Value) == "{k}a"
		})
	}
}

func TestAPopIsRefusedIfItsAnswerFitsNoMessage(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	onlyIfCorrected(t, 1<<30, func(f *raftfsm.FSM) bool {
		const n = 1 << 15
		Do(t, f, 1, Element("l", "rpush", slices.Repeat([]string{strings.Repeat("e", op.MaxValueLimit/n)}, n)...))
		res := Do(t, f, 1, Element("l", "lpop", fmt.Sprint(n)))[0]
		return res.Payload() < op.MaxMessage && readInLog(t, f, "l", "llen").Number == n
	})
}

func TestAHugeCountShowsAllPendingEntries(t *testing.T) {
	t.Parallel()
	onlyIfCorrected(t, 1<<30, func(f *raftfsm.FSM) bool {
		Do(t, f, 1, Element("s", "xadd", "*", "f", "v"), Element("s", "xgroup|create", "g", "0"), Element("s", "xreadgroup", "g", "c", ">"))
		info := func(count string) []byte { return readInLog(t, f, "s", "xinfo|stream", "full", "count", count).Value }
		return slices.Equal(info("9223372036854775807"), info("0"))
	})
}

func TestAHugeSumCanBeAddedTo(t *testing.T) {
	t.Parallel()
	onlyIfCorrected(t, 1<<30, func(f *raftfsm.FSM) bool {
		add := Element("h", "hincrbyfloat", "f", "-1e4931")
		return Do(t, f, 1, add, add)[1].Err == nil
	})
}

func TestAForgedSketchCountsTheSameOnAllProcessors(t *testing.T) {
	t.Parallel()
	f := Configured(t, 1<<30, true)
	Do(t, f, 1, Set("s", "HYLL"+strings.Repeat("\x00", 12)+strings.Repeat("\xff", 12288)))
	if res := readInLog(t, f, "s", "pfcount"); res.Number != math.MaxInt64 {
		t.Errorf("got %d, %v; want the greatest integer", res.Number, res.Err)
	}
}

// TestReplicasAgreeAfterARestore, also if they have the group's own records in another order in memory.
func TestReplicasAgreeAfterARestore(t *testing.T) {
	t.Parallel()
	f, hold := Configured(t, 1<<30, true), txnop.Hold{TTL: 1000}
	Do(t, f, 1, hold, lockop.Lead{}, hold)
	snap := TakeSnapshot(t, f)
	Do(t, f, 1, hold) // while the snapshot is being written
	other := Restored(t, Persist(t, snap))
	Do(t, other, 1, hold)
	for _, replica := range []*raftfsm.FSM{f, other} {
		Do(t, replica, 1, groupop.Suspend{Restore: 7}, groupop.EndRestore{Restore: 7, Done: true})
	}
	if f.Mark() != other.Mark() {
		t.Errorf("one replica has %+v, the other %+v", f.Mark(), other.Mark())
	}
}
