package raftfsm

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestReadChecksAllOfASnapshot(t *testing.T) {
	t.Parallel()
	f, a := limited(1<<20), attemptOf(1, 1)
	a.Deadline = 2000
	run(t, f, 1000, op.Command{Session: open(t, f, 1000), Sequence: 1, Op: set("k", "1")})
	if res := do(t, f, 1000, op.Prepare{Attempt: a, Ops: []op.Op{set("a", "1")}})[0]; res.Err != nil {
		t.Fatal(res.Err)
	}
	whole := persist(t, takeSnapshot(t, f))
	if c, err := Read(bytes.NewReader(whole), nil); err != nil || c.Records != 1 {
		t.Errorf("%d records, %v; want 1", c.Records, err)
	}
	for n := range whole {
		if _, err := Read(bytes.NewReader(whole[:n]), nil); err == nil {
			t.Fatalf("%d of %d bytes count as a snapshot", n, len(whole))
		}
	}
}
