package node

import (
	"errors"
	"log/slog"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/service"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
)

// notifying tells systemd when the ports are open. It does not wait for a cluster, whose other nodes may start much later.
func notifying(systemd string, start starter) starter {
	return func(cfg server.Config) (*server.Node, error) {
		node, err := start(cfg)
		// A removed node exits with 0. Without the notification, systemd would take that for a failure, and restart it.
		if err == nil || errors.Is(err, shard.ErrRemoved) {
			notifySystemd(systemd, "READY=1", cfg.Logger)
		}
		return node, err
	}
}

// notifySystemd does nothing without a socket.
func notifySystemd(socket, state string, log *slog.Logger) {
	if socket == "" {
		return
	}
	if err := service.Notify(socket, state); err != nil {
		log.Warn("systemd cannot be notified", "err", err)
	}
}
