package relay

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// startNATS starts a server with JetStream on a free port, and returns its address.
func startNATS(t *testing.T, flags ...string) string {
	server := exec.Command("nats-server", append(flags, "--jetstream", "--store_dir", t.TempDir(), "--addr", "127.0.0.1", "--port", "-1")...)
	if server.Err != nil {
		t.Skip("nats-server is not installed")
	}
	p := cluster.Run(t, server)
	if err := p.AwaitLog(time.Minute, "Server is ready"); err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(p.Log(), "client connections on ")
	return strings.Fields(rest)[0]
}

func TestNATSStoresARepeatedEventOnce(t *testing.T) {
	t.Parallel()
	target, err := NewNATS(Remote{URL: "nats://" + startNATS(t) + "/orders", Outbox: "orders"})
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	if err := target.Send(t.Context(), event); err == nil {
		t.Error("the event counts as sent, although no stream has stored it")
	}
	stream, err := target.(*natsTarget).stream.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Storage: jetstream.MemoryStorage})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := target.Send(t.Context(), event); err != nil {
			t.Fatal(err)
		}
	}
	last, err := stream.GetLastMsgForSubject(t.Context(), "orders")
	if err != nil || last.Sequence != 1 || string(last.Data) != string(event.Body) || last.Header.Get("Ringraft-Key") != "order:7%2F%C3%A4" {
		t.Errorf("the last message is %+v, %v; want the event as the first one", last, err)
	}
}

// createStream makes the stream for a target's subject.
func createStream(t *testing.T, target Target, maxMessage int32) {
	t.Helper()
	js, err := target.(*natsTarget).connected(t.Context())
	if err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Storage: jetstream.MemoryStorage, MaxMsgSize: maxMessage})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestEventsThatAreTooLargeForNATSAreUnfit(t *testing.T) {
	t.Parallel()
	target := opened(t, NewNATS, Remote{URL: "nats://" + startNATS(t) + "/orders", Outbox: "two\r\nlines"})
	createStream(t, target, 1000)
	for _, size := range []int{2000, 1 << 20} { // for the stream, and for the server
		if err := target.Send(t.Context(), eventOf(size)); !isUnfit(err) {
			t.Errorf("%d bytes: %v, want it to be unfit", size, err)
		}
	}
	if err := target.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestNATSWithTLSAndLogin(t *testing.T) {
	t.Parallel()
	_, own, dir := certificates(t)
	address := startNATS(t, "--user", "ann", "--pass", "secret", "--tlsverify",
		"--tlscert", filepath.Join(dir, "tls.crt"), "--tlskey", filepath.Join(dir, "tls.key"), "--tlscacert", filepath.Join(dir, "tls.crt"))
	r := Remote{URL: "nats://" + address + "/orders", TLS: own, User: "ann", Password: "wrong"}
	wantError(t, opened(t, NewNATS, r).Send(t.Context(), event), "Authorization Violation")
	r.Password = "secret"
	target := opened(t, NewNATS, r)
	createStream(t, target, -1)
	if err := target.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestNATSConnectsAgainAfterTheLibraryHasGivenUp(t *testing.T) {
	t.Parallel()
	target := opened(t, NewNATS, Remote{URL: "nats://" + startNATS(t) + "/orders"})
	createStream(t, target, -1)
	target.(*natsTarget).stream.Conn().Close()
	if err := target.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

// TestNATSIsGivenUpWhileItDoesNotRead: the event is larger than the buffers of the connection.
func TestNATSIsGivenUpWhileItDoesNotRead(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	t.Cleanup(server.Wait)
	defer l.Close()
	server.Go(func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			_, _ = io.WriteString(conn, "INFO {\"headers\":true,\"proto\":1,\"max_payload\":67108864}\r\n")
			_, _ = bufio.NewReader(conn).ReadString('\n')
			_, _ = io.WriteString(conn, "PONG\r\n")
			<-t.Context().Done()
		}
	})
	target := opened(t, NewNATS, Remote{URL: "nats://" + l.Addr().String() + "/orders", Timeout: 500 * time.Millisecond})
	wantError(t, target.Send(t.Context(), eventOf(16<<20)), "no answer within")
}
