package node

import (
	"context"
	"errors"
	"fmt"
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

// stopTimeExtension asks systemd for the time that a stop may take, so that TimeoutStopSec need not follow the flags.
func stopTimeExtension(cfg server.Config, delay time.Duration) string {
	const closing = 10 * time.Second // after the handover and the archive
	longest := delay + max(cfg.StopWait, 0) + 2*cfg.StopTimeout + closing
	return fmt.Sprint("EXTEND_TIMEOUT_USEC=", longest.Microseconds())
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
