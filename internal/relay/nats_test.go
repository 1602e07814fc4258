package relay

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// startNATS starts a server with JetStream on a free port, and returns its address.
func startNATS(t *testing.T) string {
	server := exec.CommandContext(t.Context(), "nats-server", "--jetstream", "--store_dir", t.TempDir(), "--addr", "127.0.0.1", "--port", "-1")
	if server.Err != nil {
		t.Skip("nats-server is not installed")
	}
	log, err := server.StderrPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // killed
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if _, address, found := strings.Cut(lines.Text(), "client connections on "); found {
			return address
		}
	}
	t.Fatal("nats-server has ended")
	return ""
}

func TestNATSStoresARepeatedEventOnce(t *testing.T) {
	t.Parallel()
	target, err := NewNATS("nats://"+startNATS(t)+"/orders", "orders")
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
