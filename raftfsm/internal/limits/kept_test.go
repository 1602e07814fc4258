package limits_test

import (
	"errors"
	"strconv"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestOnceIsForgottenAtItsEnd(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	o := OnceOf(txnop.Txn{Then: []op.Op{Incr("n")}})
	Do(t, f, 0, o)
	if res := Do(t, f, 999, o)[0]; !res.Found {
		t.Errorf("%+v; want it done before", res)
	}
	if res := Do(t, f, 1000, o)[0]; res.Found || res.Results[0].Number != 2 {
		t.Errorf("%+v; want it done again after its end", res)
	}
}

// TestOnceIsNeverEvicted fills the group with other records.
func TestOnceIsNeverEvicted(t *testing.T) {
	t.Parallel()
	f := Limited(1000)
	o := OnceOf(txnop.Txn{Then: []op.Op{Incr("n")}})
	Do(t, f, 0, o)
	for i := range 100 {
		Do(t, f, 0, Set(string(rune('a'+i)), "some value"))
	}
	if res := Do(t, f, 0, o)[0]; !res.Found {
		t.Errorf("%+v; want it done before", res)
	}
}

func TestOnceRefusesAnAnswerTooLargeToKeep(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, op.Set{Key: []byte("a"), Value: make([]byte, txnop.MaxKept)})
	o := OnceOf(txnop.Txn{Then: []op.Op{Set("new", ""), op.Get{Key: []byte("a")}}})
	o.Rationed = true
	res := Do(t, f, 0, o)[0]
	if !errors.Is(res.Err, op.ErrRefused) || AllKeys(f) != "a" {
		t.Errorf("%v, keys %q", res.Err, AllKeys(f))
	}
}

// TestAnswersUnderKeysHaveATenthOfTheGroup: what goes over that is refused before it happens,
// and is done once some have ended. A repeat gets its answer meanwhile.
func TestAnswersUnderKeysHaveATenthOfTheGroup(t *testing.T) {
	t.Parallel()
	const limit = 100_000
	f := Limited(limit)
	Do(t, f, 0, op.Set{Key: op.AttachedKey(3, op.MediaKind, nil), Value: make([]byte, limit/8), Protect: true}) // as any client can
	before := f.Stats().ProtectedBytes
	once := func(i int) txnop.Once {
		o := OnceOf(txnop.Txn{Then: []op.Op{Incr("n")}})
		o.Key, o.Rationed = op.AttachedKey(0, op.AnswerKind, []byte{byte(i)}), true
		return o
	}
	done := 0
	for ; done < 256; done++ {
		claim := op.Set{Key: op.AttachedKey(9, op.ClaimKind, []byte{byte(done)}), Value: make([]byte, 32), TTL: 1000, Rationed: true}
		if results := Do(t, f, 0, claim, once(done)); results[0].Err != nil || results[1].Err != nil {
			break
		}
	}
	stats := f.Stats()
	if kept := stats.ProtectedBytes - before; kept > limit/10 || kept < limit/10-500 || stats.Keys != 1 {
		t.Errorf("after %d writes %+v; want a tenth of the group for answers", done, stats)
	}
	for i, want := range map[int]bool{0: true, 255: false} {
		res := Do(t, f, 0, once(i))[0]
		if res.Found != want || !want && !errors.Is(res.Err, op.ErrOutOfMemory) {
			t.Errorf("write %d: %+v, %v", i, res, res.Err)
		}
	}
	if n := Get(f, "n", 0); string(n.Value) != strconv.Itoa(done) {
		t.Errorf("%s writes were done, want %d", n.Value, done)
	}
	if res := Do(t, f, 1000, once(255))[0]; res.Err != nil || res.Found {
		t.Errorf("after the others' end: %+v, %v", res, res.Err)
	}
}
