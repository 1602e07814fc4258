package transfer

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file keeps the import of a JSON or CSV file from overwriting keys unasked.

const (
	// conflictBatch is how many keys one request looks for.
	conflictBatch = 500
	// The entries of a pipe wait for others up to gatherTime and gatherBytes. Each counts entryBytes besides its content.
	gatherTime  = 20 * time.Millisecond
	gatherBytes = 4 << 20
	entryBytes  = 200
	// rememberedKeys bounds the memory for a pipe. A later key that it has twice is taken for a conflict.
	rememberedKeys = 2 << 20
)

var errConflict = errors.New("the cluster already has")

func (r *recordImport) checkChoice() error {
	switch {
	case !r.cmd.CLI.Bool("replace"):
		return nil
	case r.cmd.CLI.Bool("merge"):
		return errReplaceAndMerge
	case r.skip > 0:
		return console.Usagef("--skip continues an import, and --replace would delete what that has stored; leave --replace out")
	case r.path == "":
		return console.Usagef("--replace checks the whole input first, so JSON and CSV must be in a file")
	}
	return nil
}

// conflicts looks for the keys of an input in the cluster. One goroutine may use it.
type conflicts struct {
	client  *client.Client
	placed  placement.Map
	skips   func(recordfile.Entry) bool
	waiting map[uint64][][]byte // keys, by group
	seed    maphash.Seed
	seen    map[uint64]bool // hashes of the keys of a pipe, which may have stored them already
}

// newConflicts returns nil if there can be none, or if they are allowed. An import that continues has passed the check.
func (r *recordImport) newConflicts(ctx context.Context, placed placement.Map) *conflicts {
	if r.cmd.CLI.Bool("merge") || r.cmd.CLI.Bool("replace") || r.skip > 0 || isEmpty(ctx, r.cmd.Client) {
		return nil
	}
	return &conflicts{client: r.cmd.Client, placed: placed, skips: r.hasExpired, waiting: map[uint64][][]byte{}, seed: maphash.MakeSeed()}
}

// isEmpty is false for a user who cannot list the keys.
func isEmpty(ctx context.Context, cl *client.Client) bool {
	for range cl.Scan(ctx, "") {
		return false
	}
	return true
}

func (c *conflicts) add(ctx context.Context, e recordfile.Entry) error {
	continues := e.Part != nil && e.Part.From != 0
	if e.Err != nil || e.Key == "" || continues || c.skips(e) || transfer.Check(e.AsKey(), c.placed.Limits()) != nil {
		return nil
	}
	hash := maphash.String(c.seed, e.Key)
	if c.seen[hash] {
		return nil
	}
	if c.seen != nil && len(c.seen) < rememberedKeys {
		c.seen[hash] = true
	}
	group := c.placed.GroupOf(c.placed.SlotOf([]byte(e.Key)))
	c.waiting[group] = append(c.waiting[group], []byte(e.Key))
	if len(c.waiting[group]) < conflictBatch {
		return nil
	}
	return c.ask(ctx, group)
}

// flush asks for all keys that were added.
func (c *conflicts) flush(ctx context.Context) error {
	for group := range c.waiting {
		if err := c.ask(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

func (c *conflicts) ask(ctx context.Context, group uint64) error {
	keys := c.waiting[group]
	delete(c.waiting, group)
	res, err := direct.Of(c.client).Ask(ctx, op.MStat{Keys: keys}, client.Fresh)
	if errors.Is(err, op.ErrForbidden) {
		return fmt.Errorf("looking for keys that would be overwritten, which --merge allows: %w", err)
	}
	for i, item := range res.Items {
		if item.Found {
			return fmt.Errorf("%w %s: add --merge to overwrite such keys, or --replace to delete all keys first", errConflict, transfer.Describe(keys[i]))
		}
	}
	return err
}

// checkConflicts reads the whole file.
func (r *recordImport) checkConflicts(ctx context.Context, c *conflicts, size int64) error {
	bar := r.cmd.NewProgress(size, "looking for conflicts", true)
	defer bar.Finish()
	if err := r.eachEntry(bar, func(e recordfile.Entry) error { return c.add(ctx, e) }); err != nil {
		return err
	}
	return c.flush(ctx)
}

// screen passes the entries of a pipe on, and ends before a conflict. It asks for those together that have arrived meanwhile.
func (c *conflicts) screen(ctx context.Context, pipe iter.Seq2[recordfile.Entry, error]) iter.Seq2[recordfile.Entry, error] {
	c.seen = map[uint64]bool{}
	return func(yield func(recordfile.Entry, error) bool) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		entries := make(chan recordfile.Entry, readAhead)
		ended := make(chan error, 1)
		go func() { ended <- readEntries(ctx, pipe, entries) }()
		for first := range entries {
			batch, err := c.gather(ctx, first, entries)
			if err != nil {
				yield(recordfile.Entry{}, err)
				return
			}
			for _, e := range batch {
				if !yield(e, nil) {
					return
				}
			}
		}
		if err := <-ended; err != nil {
			yield(recordfile.Entry{}, err)
		}
	}
}

// gather returns entries without a conflict.
func (c *conflicts) gather(ctx context.Context, e recordfile.Entry, entries <-chan recordfile.Entry) (batch []recordfile.Entry, _ error) {
	patience := time.NewTimer(gatherTime)
	defer patience.Stop()
	size := 0
	for more := true; more; {
		if err := c.add(ctx, e); err != nil {
			return nil, err
		}
		batch = append(batch, e)
		size += len(e.Key) + len(e.Value) + entryBytes
		if e.Part != nil {
			size += e.Part.Size()
		}
		if size >= gatherBytes {
			break
		}
		select {
		case e, more = <-entries:
		case <-patience.C:
			more = false
		}
	}
	return batch, c.flush(ctx)
}

// replaceKeys deletes the cluster's keys, if the whole file can be stored.
func (r *recordImport) replaceKeys(ctx context.Context, placed placement.Map, size int64) error {
	bar := r.cmd.NewProgress(size, "checking", true)
	inventory := transfer.NewInventory(placed)
	limits := placed.Limits()
	err := r.eachEntry(bar, func(e recordfile.Entry) error {
		if e.Err == nil {
			e.Err = transfer.Check(e.AsKey(), limits)
		}
		if e.Err != nil {
			return fmt.Errorf("line %d: %w", e.Line, e.Err)
		}
		inventory.AddKey(e.AsKey())
		return ctx.Err()
	})
	_ = bar.Finish()
	inventory.Finish()
	if err == nil && !newEvictionConsent(r.cmd, placed).always {
		err = inventory.Check(nil, false)
	}
	if err != nil {
		return err
	}
	cluster, err := openRedisPort(ctx, r.cmd)
	if err != nil {
		return err
	}
	return cluster.DeleteKeys(ctx)
}
