package raftfsm_test

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/lru"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestAnEditThatDoesNotFitChangesNothing(t *testing.T) {
	f, key, list := NewFSM(), []byte("k"), PushKilos("list", 1)
	results := Do(t, f, 1, Set("k", "value"), list)
	base, before := results[0].Version, f.Mark().Digest
	for name, o := range map[string]op.Edit{
		"another version":       {Key: key, Base: base + 1, Length: 5},
		"a missing key":         {Key: []byte("missing"), Base: base, Length: 5},
		"a collection":          {Key: list.Key, Base: results[1].Version, Length: 5000},
		"a shorter value":       {Key: key, Base: base, Length: 4},
		"a negative length":     {Key: key, Length: -1},
		"too long a value":      {Key: key, Length: op.MaxValueLimit + 1, Protect: true},
		"bytes behind the end":  {Key: key, Base: base, Length: 5, Extents: []op.Extent{{At: 4, Bytes: []byte("xx")}}},
		"bytes before the head": {Key: key, Base: base, Length: 5, Extents: []op.Extent{{At: -1, Bytes: []byte("x")}}},
	} {
		for _, write := range []op.Write{o, txnop.Txn{Then: []op.Op{Set("other", "v"), o}}} {
			if res := Do(t, f, 1, write)[0]; !res.Err.Is(op.ErrRefused) || f.Mark().Digest != before {
				t.Errorf("%s in %s: %v; the state has changed: %v", name, write.Code(), res.Err, f.Mark().Digest != before)
			}
		}
	}
}

// TestAnEditLeavesTheStateOfASet, and does not write over a value that a reader still has.
func TestAnEditLeavesTheStateOfASet(t *testing.T) {
	edited, replaced, key := NewFSM(), NewFSM(), []byte("k")
	var value []byte
	for i, o := range []op.Edit{
		{Length: 5000, Extents: []op.Extent{{At: 9, Bytes: []byte("a")}}, TTL: 9000},
		{Length: 2 * lru.Lasting, Extents: []op.Extent{{At: 6000, Bytes: []byte("b")}}, KeepTTL: true},
		{Length: 2*lru.Lasting + 9, Extents: []op.Extent{{At: 2 * lru.Lasting, Bytes: []byte("c")}}, Sticky: true},
		{Length: 2*lru.Lasting + 9, Extents: []op.Extent{{At: 9, Bytes: []byte("d")}, {At: 7000, Bytes: []byte("e")}}, TTL: 5, Deadline: 700},
		{Length: 2*lru.Lasting + 9, Protect: true},
	} {
		read := Get(edited, "k", 1)
		next := make([]byte, o.Length)
		copy(next, value)
		for _, x := range o.Extents {
			copy(next[x.At:], x.Bytes)
		}
		o.Key, o.Base = key, read.Version
		Do(t, edited, 1, o)
		Do(t, replaced, 1, op.Set{Key: key, Value: next, TTL: o.TTL, Deadline: o.Deadline, KeepTTL: o.KeepTTL, Protect: o.Protect, Sticky: o.Sticky})
		if got, want := edited.Mark().Digest, replaced.Mark().Digest; got != want {
			t.Errorf("step %d: digest %x, want %x", i, got, want)
		}
		if !bytes.Equal(read.Value, value) {
			t.Errorf("step %d has changed an earlier answer", i)
		}
		value = next
	}
}
