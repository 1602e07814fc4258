package stream

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestHandshakesComputeInTurnsAndWaitForNoSlowClient(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const clients, computing = 15, time.Second // together more than handshakeTimeout
		shared, _ := newTLS(t, time.Hour)
		slow := &TLS{Config: shared.Config.Clone()}
		slow.Config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			time.Sleep(computing)
			return nil, nil
		}
		slots := make(handshakeSlots, 1)
		var servers, dialers sync.WaitGroup
		dial := func() net.Conn {
			near, far := net.Pipe()
			server := slow.Server(far)
			server.slots = slots
			servers.Go(func() { _ = server.Handshake(t.Context()) }) // the client reports a failure
			return near
		}

		began := time.Now()
		const handshakeRecord = 22
		if _, err := dial().Write([]byte{handshakeRecord}); err != nil { // this client sends nothing more
			t.Fatal(err)
		}
		for range clients {
			client := tls.Client(dial(), shared.Config)
			dialers.Go(func() {
				if err := client.Handshake(); err != nil {
					t.Error(err)
				}
			})
		}
		dialers.Wait()
		if took := time.Since(began); took != clients*computing {
			t.Errorf("the handshakes took %v, want %v", took, clients*computing)
		}
		servers.Wait()
		if len(slots) > 0 {
			t.Error("the slot is still taken")
		}
	})
}

// impatient is a client that leaves instead of waiting for an answer.
type impatient struct{ net.Conn }

func (c impatient) Read([]byte) (int, error) { return 0, errors.Join(io.EOF, c.Close()) }

func TestNoHandshakeIsComputedForAClientThatHasLeft(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("the test must see the end of a connection behind unread bytes")
	}
	shared, _ := newTLS(t, time.Hour)
	shared.Config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		t.Error("the handshake has begun")
		return nil, nil
	}
	near, far := connect(t)
	_ = tls.Client(impatient{near}, shared.Config).Handshake() // it sends only its hello
	server := shared.Server(far)
	server.slots = newHandshakeSlots()
	for !server.wire.Ending() {
		runtime.Gosched()
	}
	if err := server.Handshake(t.Context()); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want EOF", err)
	}
}
