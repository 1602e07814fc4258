package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/sizing"
	"github.com/ringraft/ringraft/server"
)

// runNode runs a node until ctx ends or the node fails, and closes it. Meanwhile it does what
// concerns the whole process: it keeps the garbage collector's limit if ownLimit is set, and has the
// node take snapshots when SIGUSR1 comes.
func runNode(ctx context.Context, cfg server.Config, ownLimit bool) error {
	shares := sizing.Divide(cfg.ProcessMemory, cfg.ClientMemory)
	if ownLimit && shares.Total > 0 {
		debug.SetMemoryLimit(shares.Ceiling()) // for loading the data
	}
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
				limitMemory(shares.HeapLimit(node.MemoryHeld()))
			}
			if unused.due(allocatedBytes()) {
				debug.FreeOSMemory()
			}
		case <-compact:
			node.Compact()
		}
	}
}
