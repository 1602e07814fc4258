package limits_test

import (
	"errors"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// relaxedShare: sessions end until they have one in so many bytes.
const relaxedShare = 8

func openFor(t Failer, f *raftfsm.FSM, time int64, owner uint64) op.Result {
	t.Helper()
	return Do(t, f, time, op.OpenSession{TTL: op.MaxSessionTTL, Owner: owner})[0]
}

// TestOneClientCannotTakeAllSessions: in a full group its own give way, those first that were
// not used for longest. Nobody else's do, and nothing is done twice.
func TestOneClientCannotTakeAllSessions(t *testing.T) {
	t.Parallel()
	const node, greedy, modest = op.OwnerNode, 7, 8
	f := NewFSM()
	first := openFor(t, f, 0, modest).Number
	ofNode := openFor(t, f, 0, node).Number
	add := func(session int64, sequence uint64) op.Result {
		return Run(t, f, 0, op.Command{Session: uint64(session), Sequence: sequence, Op: Incr("n")})
	}
	add(first, 1)
	opening := make([]op.Write, 1000)
	for i := range opening {
		opening[i] = op.OpenSession{TTL: op.MaxSessionTTL, Owner: greedy}
	}
	used := Do(t, f, 1, opening[0])[0].Number
	for range 40 {
		for _, res := range Do(t, f, 2, opening...) {
			if res.Err != nil {
				t.Fatal(res.Err)
			}
		}
		if res := add(used, 1); res.Err != nil { // the renewal of one that is used
			t.Fatalf("a session that is in use: %v", res.Err)
		}
		Do(t, f, 2+f.Time())
	}
	if n := f.Stats().Sessions; n > op.MaxSessions || n < op.MaxSessions-op.MaxSessions/64 {
		t.Errorf("%d sessions, want about %d", n, op.MaxSessions)
	}
	if res := openFor(t, f, 3, 9); res.Err != nil {
		t.Errorf("another client's session: %v", res.Err)
	}
	if res := add(first, 1); res.Err != nil || res.Number != 1 {
		t.Errorf("a repeat in another's session: %+v, %v; want its first answer", res, res.Err)
	}
	if res := add(ofNode, 1); res.Err != nil {
		t.Errorf("a node's session: %v", res.Err)
	}
	if res := add(used+1, 1); !errors.Is(res.Err, op.ErrSessionEnded) {
		t.Errorf("a write in a session that has given way: %+v, %v", res, res.Err)
	}
}

// TestAnswersOfOneClientLeaveRoomForOthers: large ones that are never acknowledged.
func TestAnswersOfOneClientLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	for name, write := range map[string]func(f *raftfsm.FSM, modest int64) op.Result{
		"in a session": func(f *raftfsm.FSM, modest int64) op.Result {
			return Run(t, f, 0, op.Command{Session: uint64(modest), Sequence: 1, Op: Set("a", "1")})
		},
		"that opens one": func(f *raftfsm.FSM, _ int64) op.Result { return openFor(t, f, 0, 9) },
	} {
		f := Limited(limit)
		greedy, modest := openFor(t, f, 0, 7).Number, openFor(t, f, 0, 8).Number
		Do(t, f, 0, op.Set{Key: []byte("large"), Value: make([]byte, 50_000), Protect: true})
		read := txnop.Txn{Then: []op.Op{op.Get{Key: []byte("large")}, Incr("n")}}
		full := false
		for i := uint64(1); !full; i++ {
			full = Run(t, f, 0, op.Command{Session: uint64(greedy), Sequence: i, Op: read}).Err != nil
		}
		if held := f.Stats().SessionBytes; held < limit/2 {
			t.Fatalf("%d bytes are held: the test proves nothing", held)
		}
		if res := write(f, modest); res.Err != nil {
			t.Errorf("another client's write %s: %v", name, res.Err)
		}
		if held := f.Stats().SessionBytes; held > limit/relaxedShare {
			t.Errorf("%d bytes are still held", held)
		}
	}
}
