package records_test

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestEventNamesSpareACollectionThatExpiresWhileItIsPrepared. The part changes one of its pages, and takes its deadline away.
func TestEventNamesSpareACollectionThatExpiresWhileItIsPrepared(t *testing.T) {
	t.Parallel()
	const elements = 100
	key := []byte("list")
	element := bytes.Repeat([]byte("v"), 500)
	push := op.Element{Key: key, Name: []byte("rpush"), Args: [][]byte{element}}
	f := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)})
	for range elements - 1 {
		Do(t, f, 1, push)
	}
	Do(t, f, 1, op.Expire{Key: key, TTL: 10})

	attempt := AttemptOf(1, 1)
	names := op.XXHash.AttachNames(op.EventNames{Key: key, Changed: true}, 0)
	Do(t, f, 2, txnop.Prepare{Attempt: attempt, Ops: []op.Op{names, push, op.Expire{Key: key}}})
	Do(t, f, 20, txnop.Finish{Attempt: attempt, Commit: true})
	SweepAll(t, f)

	for i := range elements {
		res := Do(t, f, 30, op.Element{Key: key, Name: []byte("lpop")})[0]
		if !bytes.Contains(res.Value, element) {
			t.Fatalf("element %d: %+v", i, res)
		}
	}
}
