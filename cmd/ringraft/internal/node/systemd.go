package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/service"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
)

// readyPatience is how long systemd's start waits for a node to take requests. The other nodes of its cluster may start much later.
const readyPatience = 5 * time.Second

// notifying tells systemd when a node takes requests, or has taken longer than patience for that.
func notifying(ctx context.Context, systemd string, patience time.Duration, start starter) starter {
	if systemd == "" {
		return start
	}
	return func(cfg server.Config) (*server.Node, error) {
		node, err := start(cfg)
		if err == nil {
			waiting, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			_ = node.Ready(waiting) // if the node has failed, runNode reports that
		}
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
