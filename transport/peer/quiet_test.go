package peer

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// farewells is what two nodes were told, in order.
type farewells struct {
	mu   sync.Mutex
	told []string
}

func (f *farewells) note(what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if what == "leave" && slices.Contains(f.told, what) {
		return // each link that ends may tell it again, also after the other node's farewell
	}
	f.told = append(f.told, what)
}

func (f *farewells) want(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.told, want) {
		t.Errorf("told %q, want %q", f.told, want)
	}
	f.told = nil
}

// TestAClosedQuietConnectionIsNoFarewell: a proxy can close it in good order, while its node still uses its leases.
func TestAClosedQuietConnectionIsNoFarewell(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w, f := newFabricTown(), new(farewells)
		w.node(t, Config{Self: in("a"), Farewell: func(node string, _ uint64) { f.note(node) }})
		b := w.node(t, Config{Self: in("b")})
		_, _ = b.Call(t.Context(), "a", nil) // connects them
		time.Sleep(time.Second)
		closed := 0
		b.mu.RLock()
		for c := range b.conns {
			if s, isStream := c.(*stream); isStream && s.ownQuiet.Load() {
				_ = s.Conn.Close()
				closed++
			}
		}
		b.mu.RUnlock()
		if closed != 1 {
			t.Fatalf("%d quiet connections were open, want 1", closed)
		}
		f.want(t)
	})
}

// TestANodeThatClosesSaysFarewell: a node that closes is told to leave, and then the other
// one of the farewell. A connection that breaks says nothing to the other one.
func TestANodeThatClosesSaysFarewell(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		w, f := newFabricTown(), new(farewells)
		w.node(t, Config{Self: in("a"), Farewell: func(node string, quiet uint64) { f.note(fmt.Sprint(node, " ", quiet)) }})
		b := w.node(t, Config{Self: in("b"), Leaving: func() { f.note("leave") }})
		_, _ = b.Call(t.Context(), "a", nil) // connects them
		time.Sleep(time.Second)
		first := b.Quiet("a")
		if first == 0 || b.Quiet("c") != 0 {
			t.Fatalf("the quiet connections to a and c have the numbers %d and %d", first, b.Quiet("c"))
		}
		f.want(t)
		w.fabric.Reset("a", "b")
		time.Sleep(time.Second)
		second := b.Quiet("a")
		if second == 0 || second == first {
			t.Fatalf("after a reset the number is %d, and was %d", second, first)
		}
		f.want(t, "leave")
		if err := b.Close(); err != nil {
			t.Error(err)
		}
		f.want(t, "leave", fmt.Sprint("b ", second))
	})
}
