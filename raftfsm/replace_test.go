package raftfsm_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// FuzzReplace stores any bytes as the image of a key that has a stream. The replica goes on, and its digest stays right.
func FuzzReplace(f *testing.F) {
	key := []byte("key")
	add := func(id int) op.Write {
		return op.Element{Key: key, Name: []byte("xadd"), Args: [][]byte{fmt.Append(nil, id), []byte("f"), make([]byte, 100)}}
	}
	settings := groupop.Configure{Settings: op.GroupSettings{
		MaxBytes: 1 << 20, Epoch: 1 << 20, Corrected: true, LikeRedis: true, DensePages: true, Routine: true, Compact: true,
	}}
	start := SmallSnapshot(f)
	var long []op.Write
	for id := range 15 {
		long = append(long, add(id+1))
	}
	for _, writes := range [][]op.Write{{Set("key", "v")}, {op.Edit{Key: key, Length: 1 << 17}}, long[:1], long} {
		fsm := Restored(f, start)
		fsm.Apply(CommandLog(fsm.Applied()+1, EntryOf(2000, nil, append([]op.Write{settings}, writes...)...)))
		rec, _ := fsm.State().Peek(key)
		f.Add(op.ImageOf(fsm.State(), key, rec))
	}
	f.Fuzz(func(t *testing.T, image []byte) {
		fsm := Restored(t, start)
		replace := op.Replace{Key: key, Image: image}
		entry := EntryOf(2000, nil, settings, add(99), replace, replace, op.Replace{Key: key}, groupop.Sweep{Limit: 100})
		if err, halted := fsm.Apply(CommandLog(fsm.Applied()+1, entry)).(error); halted {
			t.Fatal(err)
		}
		if got, want := fsm.Mark().Digest, Recount(t, fsm); got != want {
			t.Fatalf("digest %016x, from the records %016x", got, want)
		}
	})
}
