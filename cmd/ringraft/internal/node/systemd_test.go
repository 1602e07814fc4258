package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/service"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
)

// wantReady does not wait.
func wantReady(t *testing.T, node *server.Node) {
	t.Helper()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := node.Ready(ended); err != nil {
		t.Errorf("the start has returned, but the node is not ready: %v", err)
	}
}

func TestSystemdHearsOfAStart(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string // the first message
	}{
		"started": {nil, "READY=1"},
		"removed": {fmt.Errorf("opening: %w", shard.ErrRemoved), "READY=1"},
		"failed":  {errors.New("address in use"), "END"},
	} {
		t.Run(name, func(t *testing.T) {
			socket := filepath.Join(t.TempDir(), "s")
			systemd, err := net.ListenPacket("unixgram", socket)
			if err != nil {
				t.Fatal(err)
			}
			defer systemd.Close()
			start := notifying(t.Context(), socket, time.Hour, func(cfg server.Config) (*server.Node, error) {
				if c.err != nil {
					return nil, c.err
				}
				return server.New(cfg)
			})
			node, err := start(server.Config{Logger: slog.New(slog.DiscardHandler)})
			if err == nil {
				defer node.Close()
				wantReady(t, node)
			}
			if !errors.Is(err, c.err) {
				t.Errorf("the start returned %v, want %v", err, c.err)
			}
			if err := service.Notify(socket, "END"); err != nil {
				t.Fatal(err)
			}
			message := make([]byte, 100)
			n, _, err := systemd.ReadFrom(message)
			if err != nil || string(message[:n]) != c.want {
				t.Errorf("got %q, %v; want %q", message[:n], err, c.want)
			}
		})
	}
}
