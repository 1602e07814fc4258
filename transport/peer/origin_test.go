package peer

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"
)

func TestMemberIsReachedWhileItsNameLeadsNowhere(t *testing.T) {
	t.Parallel()
	w := newTown()
	a := w.node(t, Config{Self: in("a"), Handle: echo, dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if strings.HasPrefix(address, "b.invalid:") {
			return nil, errTimeout
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}})
	b := w.node(t, Config{Self: in("b"), Handle: echo})
	w.mu.Lock()
	w.addrs["b"] = strings.Replace(w.addrs["b"], "127.0.0.1", "b.invalid", 1)
	w.mu.Unlock()
	_, err := a.Call(t.Context(), "b", nil)
	wantError(t, err, errUnreachable)

	if _, err := b.Call(t.Context(), "a", nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err != nil && ctx.Err() == nil {
		_, err = a.Call(ctx, "b", nil)
	}
	wantError(t, err, nil)
}

func TestMovedMemberIsFoundAlthoughANamesakeHasItsOldAddress(t *testing.T) {
	t.Parallel()
	w := newTown()
	a := w.node(t, Config{Self: in("a")})
	w.node(t, Config{Self: Identity{Cluster: "other", Node: "b", Incarnation: "other-disk"}, Handle: echo})
	_, _ = a.Call(t.Context(), "b", nil) // connects to the namesake
	if conn, _ := a.connectionTo("b"); conn == nil || a.Reachable("b") {
		t.Fatal("want a connection to a stranger")
	}
	w.node(t, Config{Self: in("b"), Handle: echo})
	for end := time.Now().Add(time.Minute); !a.Reachable("b"); <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the node stays with the namesake")
		}
	}
}
