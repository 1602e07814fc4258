package raftfsm

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestEventNamesSpareACollectionThatExpiresWhileItIsPrepared. The part changes one of its pages, and takes its deadline away.
func TestEventNamesSpareACollectionThatExpiresWhileItIsPrepared(t *testing.T) {
	t.Parallel()
	const elements = 100
	key := []byte("list")
	element := bytes.Repeat([]byte("v"), 500)
	push := op.Element{Key: key, Name: []byte("rpush"), Args: [][]byte{element}}
	f := New(Config{Settings: withCompact(true)})
	for range elements - 1 {
		do(t, f, 1, push)
	}
	do(t, f, 1, op.Expire{Key: key, TTL: 10})

	attempt := attemptOf(1, 1)
	names := op.EventNames{Key: key, Changed: true}.Attach(0)
	do(t, f, 2, op.Prepare{Attempt: attempt, Ops: []op.Op{names, push, op.Expire{Key: key}}})
	do(t, f, 20, op.Finish{Attempt: attempt, Commit: true})
	sweepAll(t, f)

	for i := range elements {
		res := do(t, f, 30, op.Element{Key: key, Name: []byte("lpop")})[0]
		if !bytes.Contains(res.Value, element) {
			t.Fatalf("element %d: %+v", i, res)
		}
	}
}
