package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// knock connects to node a of the town as somebody who speaks the protocol, and returns how a
// answers the introduction.
func knock(t *testing.T, w *town, who Identity, p purpose) (net.Conn, *bufio.Reader, introduction) {
	t.Helper()
	conn, err := w.fabric.dial(t.Context(), "x", "a")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := newStream(conn, time.Minute)
	if err := writeIntroduction(s, kindHello, introduction{identity: who, purpose: p}); err != nil {
		t.Fatal(err)
	}
	welcome, err := readIntroduction(s, kindWelcome)
	if err != nil {
		t.Fatal(err)
	}
	return conn, s.reader, welcome
}

func TestStrangersAreToldNoIDs(t *testing.T) {
	imposter := in("b")
	imposter.Incarnation = "a guess"
	for name, test := range map[string]struct {
		who  Identity
		told Identity
	}{
		"a port scan":                         {Identity{Node: "x"}, Identity{Node: "a"}},
		"a node of another cluster":           {Identity{Cluster: "d", Node: "b", Incarnation: "b-disk"}, Identity{Node: "a"}},
		"who knows the cluster's id, not b's": {imposter, Identity{Node: "a"}},
		"who gives an impossible name":        {Identity{Cluster: "c", Node: "x/y"}, Identity{Node: "a"}},
		"a member":                            {in("b"), in("a")},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				w := newFabricTown()
				w.node(t, Config{Self: in("a"), Verify: func(remote Identity) error {
					if remote != in("b") {
						return errors.New("another directory")
					}
					return nil
				}})
				if _, _, welcome := knock(t, w, test.who, forTraffic); welcome.identity != test.told {
					t.Errorf("told %+v, want %+v", welcome.identity, test.told)
				}
			})
		})
	}
}

// TestStrangersSendLittle: what is more than a greeting ends the connection before any memory is
// taken for it, and a snapshot is not looked at.
func TestStrangersSendLittle(t *testing.T) {
	for name, test := range map[string]struct {
		purpose purpose
		sent    []byte
	}{
		"a large frame": {forTraffic, binary.LittleEndian.AppendUint64(nil, maxRequest+1)},
		"a large frame in parts": {forTraffic, appendFrame(nil, kindPart, maxRequest, "", func(b []byte) []byte {
			return append(b, make([]byte, 100)...)
		})},
		"a snapshot": {forSnapshot, binary.LittleEndian.AppendUint64(nil, 64<<20)},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				w := newFabricTown()
				w.node(t, Config{Self: in("a"), Handle: echo, silenceTimeout: time.Hour})
				conn, r, _ := knock(t, w, Identity{Node: "x"}, test.purpose)
				within(t, time.Second, func() {
					if _, err := conn.Write(test.sent); err != nil && test.purpose == forTraffic {
						t.Error(err)
					}
					_, _ = io.Copy(io.Discard, r) // until the node closes
				})
			})
		})
	}
}

// TestStrangersKeepNoMemberOut: somebody takes all connections there are, and says nothing.
func TestStrangersKeepNoMemberOut(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newFabricTown()
		book := newLogBook()
		w.node(t, Config{Self: in("a"), MaxConns: 3, Logger: book.logger(), handshakeTimeout: time.Hour, silenceTimeout: time.Hour, Handle: echo})
		var idle []net.Conn
		for range 3 {
			conn, err := w.fabric.dial(t.Context(), "x", "a")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			idle = append(idle, conn)
			synctest.Wait()
		}
		b := w.node(t, Config{Self: in("b")})
		if got, err := b.Call(t.Context(), "a", []byte("x")); err != nil || string(got) != "x" {
			t.Errorf("a member is told %q, %v", got, err)
		}
		if _, err := idle[0].Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the oldest connection: %v, want it closed", err)
		}
		if book.count("the oldest one is closed") != 1 {
			t.Errorf("log: %s", &book.text)
		}
	})
}

func TestConnectionsOfMembersAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newFabricTown()
		w.node(t, Config{Self: in("a"), MaxConns: 1, silenceTimeout: time.Hour})
		knock(t, w, in("b"), forTraffic)
		_, r, _ := knock(t, w, in("b"), forTraffic)
		if _, err := r.ReadByte(); err != io.EOF {
			t.Errorf("err = %v, want the connection closed", err)
		}
	})
}

func TestANodeKeepsNoConnectionThatHasEnded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newFabricTown()
		a := w.node(t, Config{Self: in("a")})
		kept := func() int {
			synctest.Wait()
			a.processes.mu.Lock()
			defer a.processes.mu.Unlock()
			return len(a.processes.byNode["b"].streams)
		}
		first, _, _ := knock(t, w, in("b"), forTraffic)
		knock(t, w, in("b"), forTraffic)
		if n := kept(); n != 2 {
			t.Fatalf("the node keeps %d connections, want 2", n)
		}
		first.Close()
		if n := kept(); n != 1 {
			t.Errorf("the node keeps %d connections after one has ended, want 1", n)
		}
	})
}

// TestStrangersCallsTakeNoPlaceFromMembers: somebody calls again and again, and is not answered.
func TestStrangersCallsTakeNoPlaceFromMembers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newFabricTown()
		calls := 0
		w.node(t, Config{Self: in("a"), MaxCalls: 1, Handle: func(ctx context.Context, from From, request []byte) ([]byte, error) {
			if !from.Member {
				calls++
				<-ctx.Done()
			}
			return request, nil
		}})
		conn, _, _ := knock(t, w, Identity{Node: "x"}, forTraffic)
		for id := range uint64(10) {
			if _, err := conn.Write(appendFrame(nil, kindCall, id, "", func(b []byte) []byte { return binary.AppendUvarint(b, 1<<20) })); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if calls != 1 {
			t.Errorf("%d calls of a stranger are handled at once, want 1", calls)
		}
		b := w.node(t, Config{Self: in("b")})
		if got, err := b.Call(t.Context(), "a", []byte("x")); err != nil || string(got) != "x" {
			t.Errorf("a member is told %q, %v", got, err)
		}
	})
}

// TestWhoReadsNoAnswersIsGivenUp, long before the deadline of the write that it stops.
func TestWhoReadsNoAnswersIsGivenUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newFabricTown()
		w.node(t, Config{Self: in("a"), silenceTimeout: time.Hour})
		conn, _, _ := knock(t, w, Identity{Node: "x"}, forTraffic)
		pings := bytes.Repeat(appendFrame(nil, kindPing, 0, "", nil), 1000)
		within(t, time.Second, func() {
			for sent := 0; ; sent += len(pings) {
				if sent > 10*(memoryBuffer+3*maxAnswer) {
					t.Fatal("the node keeps answers without end")
				}
				if _, err := conn.Write(pings); err != nil {
					return
				}
			}
		})
	})
}
