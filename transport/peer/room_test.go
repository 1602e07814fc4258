package peer

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
)

// TestMessagesWithoutRoomAreRefusedAndConnectionsStay: Raft and a call hold what there is, so
// further large messages, in parts or not, are refused until they are done. Small ones pass.
func TestMessagesWithoutRoomAreRefusedAndConnectionsStay(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		w, memory := newFabricTown(), budget.New(1)
		release := make(chan struct{})
		b := w.node(t, Config{Self: in("b"), maxHeld: 3 * mib, maxFrame: 3 * mib, maxAppendBytes: mib, Memory: memory,
			Handle: func(_ context.Context, _ From, request []byte) ([]byte, error) {
				if len(request) > 1 {
					<-release
				}
				return nil, nil
			}})
		to := b.Transport("b/1/1", nil)
		a := w.node(t, Config{Self: in("a"), maxFrame: 3 * mib, maxHeld: 3 * mib, maxAppendBytes: mib})
		call := func(size int) error {
			_, err := a.Call(t.Context(), "b", make([]byte, size))
			return err
		}
		if err := call(1); err != nil {
			t.Fatal(err)
		}
		conn := a.links["b"].current()

		done := make(chan error, 2)
		go func() { done <- call(mib) }()
		go func() {
			request := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1, Data: make([]byte, mib)}}}
			done <- transportOf(a, "a/1/1").AppendEntries("b/1/1", "", request, new(raft.AppendEntriesResponse))
		}()
		synctest.Wait()
		if used := memory.Used(); used < 2*mib || used > 2*mib+1000 {
			t.Errorf("%d bytes are counted for two messages of 1 MiB", used)
		}
		for _, size := range []int{mib, 2 * mib} {
			err := call(size)
			wantError(t, err, errUnreachable)
			if err != nil && !strings.Contains(err.Error(), errNoRoom.Error()) {
				t.Errorf("%d bytes more: %v", size, err)
			}
		}
		if err := call(1); err != nil {
			t.Errorf("a small call: %v", err)
		}

		close(release)
		serveRaft(t, to, accept)
		for range 2 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if err := call(2 * mib); err != nil {
			t.Errorf("once there is room: %v", err)
		}
		synctest.Wait()
		if used := memory.Used(); used != 0 || b.room.held.Load() != 0 {
			t.Errorf("%d bytes are still counted", used)
		}
		if a.links["b"].current() != conn {
			t.Error("the connection has ended")
		}
	})
}

func TestHalfAMessageGivesItsRoomBack(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, memory := newFabricTown(), budget.New(1)
		a := w.node(t, Config{Self: in("a"), Memory: memory})
		conn, _, _ := knock(t, w, in("b"), forTraffic)
		part := appendPart(nil, make([]byte, partSize), 10<<20)
		if _, err := conn.Write(part); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if used := memory.Used(); used != 10<<20+partSize {
			t.Errorf("%d bytes are counted for half a message", used)
		}
		conn.Close()
		synctest.Wait()
		if used := memory.Used(); used != 0 || a.room.held.Load() != 0 {
			t.Errorf("%d bytes are still counted", used)
		}
	})
}
