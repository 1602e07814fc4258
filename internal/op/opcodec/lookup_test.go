package opcodec

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
)

// TestLookupsAreGetsThatAnybodyAnswers: which requests are lookups, and what they ask.
func TestLookupsAreGetsThatAnybodyAnswers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		req := op.Request{
			Epoch: rapid.Uint64().Draw(t, "epoch"),
			Level: op.Level(rapid.IntRange(0, int(op.Fresh)).Draw(t, "level")),
			Bound: rapid.SampledFrom([]uint64{0, 0, 1, 127, 128, 1 << 40}).Draw(t, "bound"),
			Op:    op.Get{Key: rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "key")},
		}
		key := req.Op.(op.Get).Key
		if rapid.Bool().Draw(t, "another") {
			req.Op = rapid.SampledFrom([]op.Op{op.Stat{Key: key}, op.Delete{Key: key}, op.MGet{Keys: [][]byte{key}}}).Draw(t, "op")
		}
		_, gets := req.Op.(op.Get)
		levels := (req.Level == op.Local || req.Level == op.Fresh) && req.Bound == 0 || req.Level == op.Session
		want := gets && levels && len(key) > 0
		got, ok := op.XXHash.DecodeLookup(req.AppendTo(nil))
		if ok != want {
			t.Fatalf("%+v: is a lookup %v, want %v", req, ok, want)
		}
		if ok && (!bytes.Equal(got.Key, key) || got.Epoch != req.Epoch || got.Bound != req.Bound || got.Fresh != (req.Level == op.Fresh) || got.Slot != op.XXHash.SlotOf(key)) {
			t.Fatalf("%+v is read as %+v", req, got)
		}
	})
}

// FuzzLookup: what is a lookup is the same request to those who decode any.
func FuzzLookup(f *testing.F) {
	get := op.Request{Epoch: 300, Level: op.Session, Bound: 5, Op: op.Get{Key: []byte("key")}}
	stat := op.Request{Op: op.Stat{Key: []byte("key")}}
	f.Add(get.AppendTo(nil))
	f.Add(stat.AppendTo(nil))
	fresh := op.Request{Epoch: 48, Level: op.Fresh, Op: op.Get{Key: []byte("0")}}
	f.Add(fresh.AppendTo(nil))
	f.Add(append(get.AppendTo(nil), 0))
	f.Add([]byte("\x94\x00\x00\x00\x94\x00\x00\x00\x92\x01\xa1k"))
	f.Fuzz(func(t *testing.T, b []byte) {
		l, ok := op.XXHash.DecodeLookup(b)
		if !ok {
			return
		}
		req, err := DecodeRequest(b)
		if err != nil {
			t.Fatalf("%x is a lookup and no request: %v", b, err)
		}
		o, gets := req.Op.(op.Get)
		levels := req.Level <= op.Session && !l.Fresh || req.Level == op.Fresh && l.Fresh
		if !gets || !levels || req.Bound != l.Bound || !bytes.Equal(o.Key, l.Key) || req.Check() != nil || o.Check(op.Limits{}) != nil {
			t.Fatalf("%x is the lookup %+v and the request %+v", b, l, req)
		}
	})
}
