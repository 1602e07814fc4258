package sharedlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	defaultSegmentBytes = 16 << 20
	minSegmentBytes     = 4 << 10
	maxSegmentBytes     = 1 << 30

	// mostPending bounds what waits for the writer, in bytes; a larger entry goes alone.
	mostPending = 4 << 20
)

// Config configures a log. The zero value works.
type Config struct {
	// SegmentBytes is the size of a segment, 4 KiB to 1 GiB. 0 is 16 MiB. After compaction, the log
	// takes at most twice what its entries need, eight segments, and what [Log.KeepSpare] allows.
	SegmentBytes int
	// Logger gets warnings about things that are tried again. nil discards them.
	Logger *slog.Logger
	// Torn says that entries may be gone that were stored while the durability was less than [OnDisk]. Then the log can end
	// anywhere behind the last thing that had to be on disk. Without Torn, this is damage.
	Torn bool
	// OnLoss is called if a sync fails for entries that were stored before. The next opening needs Torn. nil does nothing.
	OnLoss func()
}

func (c Config) withDefaults() (Config, error) {
	c.SegmentBytes = cmp.Or(c.SegmentBytes, defaultSegmentBytes)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.OnLoss == nil {
		c.OnLoss = func() {}
	}
	if c.SegmentBytes < minSegmentBytes || c.SegmentBytes > maxSegmentBytes {
		return c, fmt.Errorf("sharedlog: SegmentBytes is %d; it must lie between %d and %d", c.SegmentBytes, minSegmentBytes, maxSegmentBytes)
	}
	return c, nil
}

// ID names the view of a replica.
type ID struct{ Group, Generation uint64 }

func (id ID) String() string { return fmt.Sprintf("%d.%d", id.Group, id.Generation) }

func (id ID) compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Group, other.Group), cmp.Compare(id.Generation, other.Generation))
}

// Log is the log of all replicas of a node. Nobody else may use its directory. Several goroutines
// may call its methods.
type Log struct {
	segmentBytes int64
	limit        int // of pending, in bytes
	log          *slog.Logger
	chain        *chain
	spares       *spares
	writer       *writer
	compactor    *compactor
	durability   atomic.Int64
	wasInMemory  atomic.Bool // at some time, so views may show entries that are not written yet
	onLoss       func()
	quit         chan struct{}  // closed by Close
	wg           sync.WaitGroup // of writer, compactor and spares
	closing      sync.Once
	syncErr      error // if stored entries may be gone
	closeErr     error

	mu      sync.Mutex
	room    *sync.Cond // told when pending was taken, or closed was set
	pending batch
	views   map[ID]*View
	closed  bool
}

// Open opens the log in an existing directory. A directory without files is an empty log. Errors
// wrap ErrCorrupt if the log is damaged. Open writes no segment, so it works on a full disk. It reads
// the whole log. If ctx ends first, it returns the cause.
func Open(ctx context.Context, dir string, cfg Config) (*Log, error) {
	return open(ctx, directory(dir), cfg)
}

func open(ctx context.Context, d disk, cfg Config) (*Log, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Log{
		segmentBytes: int64(cfg.SegmentBytes),
		limit:        min(cfg.SegmentBytes/4, mostPending),
		log:          cfg.Logger,
		chain:        &chain{},
		onLoss:       cfg.OnLoss,
		quit:         make(chan struct{}),
		views:        map[ID]*View{},
	}
	l.spares = newSpares(d, l.segmentBytes, cfg.Logger, l.quit)
	l.room = sync.NewCond(&l.mu)
	l.writer = &writer{log: l, wake: tasks.NewSignal()}
	l.compactor = &compactor{log: l, wake: tasks.NewSignal(), done: make(chan error, 1)}
	if err := l.recover(ctx, d, cfg.Torn); err != nil {
		return nil, errors.Join(fmt.Errorf("open log: %w", err), l.chain.close())
	}
	l.wg.Go(l.writer.run)
	l.whenever(l.spares.wake, l.spares.prepare)
	l.whenever(l.compactor.wake, l.compactor.run)
	l.compactor.wake.Send()
	if cfg.Torn { // the next opening must find the end: a new segment says where it is
		if err := l.flush(); err != nil {
			return nil, errors.Join(fmt.Errorf("open log: %w", err), l.Close())
		}
	}
	return l, nil
}

// whenever runs a task each time that it is woken, in a goroutine of its own, until Close.
func (l *Log) whenever(woken tasks.Signal, task func()) {
	l.wg.Go(func() {
		for {
			select {
			case <-l.quit:
				return
			case <-woken:
				task()
			}
		}
	})
}

// KeepSpare lets the log keep so many bytes of freed segments for reuse. At first it is 0. Further ones are deleted in the background.
func (l *Log) KeepSpare(bytes int64) {
	surplus := l.spares.retired.allow(bytes)
	if surplus {
		l.compactor.wake.Send()
	}
}

// SpareBytes returns how much room on the disk KeepSpare(0) would free.
func (l *Log) SpareBytes() int64 { return l.spares.retired.extraBytes() }

// Create makes an empty view. If the view exists, it is emptied.
func (l *Log) Create(id ID) error {
	v := l.forWriting(id)
	defer v.writing.Unlock()
	return v.write(operation{view: v, kind: kindBounds}, encodeRecord(kindBounds, id, 0, 0))
}

// Drop removes a view, if it exists.
func (l *Log) Drop(id ID) error {
	v := l.forWriting(id)
	defer v.writing.Unlock()
	if v.exists() {
		if err := v.write(operation{view: v, kind: kindDrop}, encodeRecord(kindDrop, id)); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.views, id)
	return nil
}

// forWriting returns a view and keeps out others that write to it. It makes the view if there is none.
func (l *Log) forWriting(id ID) *View {
	for {
		v := l.view(id)
		v.writing.Lock()
		if l.view(id) == v {
			return v
		}
		v.writing.Unlock() // it was dropped meanwhile
	}
}

// View returns an existing view. All callers get the same one.
func (l *Log) View(id ID) (*View, error) {
	l.mu.Lock()
	v := l.views[id]
	l.mu.Unlock()
	if v != nil && v.exists() {
		return v, nil
	}
	return nil, fmt.Errorf("%w: it has no part of replica %s", ErrCorrupt, id)
}

// Views returns all views.
func (l *Log) Views() []ID {
	var list []ID
	for _, v := range l.allViews() {
		if v.exists() {
			list = append(list, v.id)
		}
	}
	return list
}

func (l *Log) view(id ID) *View {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.views[id]
	if v == nil {
		v = newView(l, id)
		l.views[id] = v
	}
	return v
}

func (l *Log) allViews() []*View {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.views), func(a, b *View) int { return a.id.compare(b.id) })
}

// submit hands an operation to the writer and waits until its records are on disk. As
// long as too much is pending it waits before.
func (l *Log) submit(op operation, encode func(*gather.Buffer)) error {
	l.mu.Lock()
	for l.pending.buf.Len() >= l.limit && !l.closed {
		l.room.Wait()
	}
	if l.closed {
		l.mu.Unlock()
		return errClosed
	}
	l.pending.add(op, encode)
	l.mu.Unlock()
	l.writer.wake.Send()
	return <-op.done
}

// takePending returns what is pending, and lets spare take its place.
func (l *Log) takePending(spare batch) batch {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.pending
	l.pending = spare
	l.room.Broadcast()
	return taken
}

// Close writes what is pending, and closes the files. It may be called again.
func (l *Log) Close() error {
	l.closing.Do(func() {
		l.mu.Lock()
		l.closed = true
		l.room.Broadcast()
		l.mu.Unlock()
		close(l.quit)
		l.wg.Wait()
		l.closeErr = errors.Join(l.syncErr, l.spares.close(), l.chain.close())
	})
	return l.closeErr
}
