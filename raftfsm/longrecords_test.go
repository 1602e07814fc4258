package raftfsm

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// TestRecordsBeyondTheCacheAreRefused: nodes of release 1.1.0 can log such entries.
func TestRecordsBeyondTheCacheAreRefused(t *testing.T) {
	short.Skip(t)
	key := []byte("k")
	long := bytes.Repeat([]byte("z"), lru.MaxValue+1)
	for _, o := range []op.Write{
		op.Element{Key: key, Name: []byte("zadd"), Args: [][]byte{[]byte("1"), long[:op.MaxValueLimit-1]}},
		op.Rewrite{Key: key, Root: op.Patch{Middle: long}},
		op.Attach{Key: op.DeliveryKey(key, make([]byte, op.DeliverySize)), Value: long},
	} {
		f := New(Config{})
		if res := do(t, f, 1, o)[0]; !res.Err.Is(op.ErrRefused) || f.Read(op.Stat{Key: key}, 1, func([]byte) {}).Found {
			t.Errorf("%s: %v; want a refusal that changes nothing", o.Code(), res.Err)
		}
	}
}
