package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/server"
)

// runNode runs a node until ctx ends or the node fails, and closes it. Meanwhile it does what
// concerns the whole process: it keeps the garbage collector's limit if ownLimit is set, and has the
// node take snapshots when SIGUSR1 comes.
func runNode(ctx context.Context, cfg server.Config, ownLimit bool) error {
	node, err := server.New(cfg)
	if err != nil {
		return inFlags(err)
	}
	compact := make(chan os.Signal, 1)
	signal.Notify(compact, syscall.SIGUSR1)
	defer signal.Stop(compact)
	beat := time.NewTicker(time.Second)
	defer beat.Stop()
	var unused garbage
	for {
		select {
		case <-ctx.Done():
			return node.Close()
		case <-node.Done():
			return node.Close()
		case <-beat.C:
			if ownLimit {
				limitMemory(node.MemoryHeld() + cfg.ClientMemory)
			}
			if unused.due(allocatedBytes()) {
				debug.FreeOSMemory()
			}
		case <-compact:
			node.Compact()
		}
	}
}
