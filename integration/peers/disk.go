package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A disk that discards deleted files can stall for many seconds after the previous row has removed its data.
// The next row would report these stalls as its own latency.
const (
	slowSync         = 50 * time.Millisecond
	syncInterval     = 10 * time.Millisecond
	quietDiskTime    = 5 * time.Second
	quietDiskTimeout = 3 * time.Minute
)

// awaitQuietDisk waits until the lab's disk no longer stalls.
func (l *lab) awaitQuietDisk(ctx context.Context) error {
	probe, err := os.OpenFile(filepath.Join(l.root, "disk-probe"), os.O_CREATE|os.O_WRONLY|os.O_TRUNC|os.O_SYNC, 0o600)
	if err != nil {
		return err
	}
	defer probe.Close()
	return awaitFastSyncs(ctx, func() error {
		_, err := probe.Write([]byte{0})
		return err
	})
}

// awaitFastSyncs repeats a synchronous write until none has been slow for quietDiskTime.
func awaitFastSyncs(ctx context.Context, write func() error) error {
	deadline := time.Now().Add(quietDiskTimeout)
	quietSince := time.Now()
	for time.Since(quietSince) < quietDiskTime {
		start := time.Now()
		if start.After(deadline) {
			return fmt.Errorf("syncs still take over %v after %v: stop other work on this disk, or choose another with -dir", slowSync, quietDiskTimeout)
		}
		err := write()
		if err != nil {
			return err
		}
		if time.Since(start) > slowSync {
			quietSince = time.Now()
		}
		tasks.Pause(ctx, syncInterval)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}
