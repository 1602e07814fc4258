package storage

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringraft/ringraft/internal/sys/defaults"
)

const defaultStallAfter = 10 * time.Second

// Config configures a node's storage. Only Node is required.
type Config struct {
	Node   string       // the node's id, written into a fresh directory
	Logger *slog.Logger // nil: nothing is logged

	// StallAfter is how long a write may take before it counts as stalled, 0 for
	// 10 s. Time in which the process is stopped or the machine sleeps does not count.
	// OnStall is called up to a tenth later, once per write, from a goroutine of its own,
	// with what is being written and since when. The write itself is never given
	// up: it may land later. OnStall must not wait for Close, which waits for it.
	StallAfter time.Duration
	OnStall    func(what string, since time.Time)

	// Log is the kind of the replicas' logs; "" for the one that the directory has, and
	// LogShared in a fresh one.
	Log LogKind
	// MinFree is how many bytes must be free on the disk for Full to return nil; 0
	// for 64 MiB.
	MinFree int64
	// MaxBytes bounds the files of a directory in memory, as if its disk had that size. MinFree is then at most a sixteenth of it.
	// Deletes and snapshots may exceed it, see Room. 0 is no bound.
	MaxBytes int64
	// CacheBytes is how much memory the newest log entries take, bookkeeping included; 0 for 16 MiB.
	CacheBytes int

	segmentBytes int // see [sharedlog.Config]; it follows MaxBytes, unless a test has set it
}

// withDefaults returns c with the zero values replaced.
func (c Config) withDefaults() (Config, error) {
	if c.Node == "" {
		return c, errors.New("storage: the node id is empty")
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.OnStall == nil {
		c.OnStall = func(string, time.Time) {}
	}
	if c.Log == LogWAL {
		c.Log = LogShared
	}
	if c.Log != "" && !c.Log.known() {
		return c, fmt.Errorf("storage: Log is %q; it is one of %q", c.Log, LogKinds())
	}
	c.CacheBytes = cmp.Or(c.CacheBytes, 16<<20)
	if err := cmp.Or(
		defaults.Set("StallAfter", &c.StallAfter, defaultStallAfter),
		defaults.Set("MinFree", &c.MinFree, 64<<20),
	); err != nil {
		return c, fmt.Errorf("storage: %w", err)
	}
	if c.MaxBytes > 0 {
		c.MinFree = min(c.MinFree, c.MaxBytes/16)
		c.segmentBytes = cmp.Or(c.segmentBytes, int(min(max(c.MaxBytes/64>>20, 1), 16))<<20)
	}
	return c, nil
}
