package snapshot_test

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestReadChecksAllOfASnapshot(t *testing.T) {
	t.Parallel()
	f, a := Limited(1<<20), AttemptOf(1, 1)
	a.Deadline = 2000
	Run(t, f, 1000, op.Command{Session: Open(t, f, 1000), Sequence: 1, Op: Set("k", "1")})
	if res := Do(t, f, 1000, txnop.Prepare{Attempt: a, Ops: []op.Op{Set("a", "1")}})[0]; res.Err != nil {
		t.Fatal(res.Err)
	}
	whole := Persist(t, TakeSnapshot(t, f))
	if c, err := raftfsm.Read(bytes.NewReader(whole), nil); err != nil || c.Records != 1 {
		t.Errorf("%d records, %v; want 1", c.Records, err)
	}
	for n := range whole {
		if _, err := raftfsm.Read(bytes.NewReader(whole[:n]), nil); err == nil {
			t.Fatalf("%d of %d bytes count as a snapshot", n, len(whole))
		}
	}
}
