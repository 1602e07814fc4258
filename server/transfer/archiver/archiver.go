// Package archiver uploads a running cluster to its archive. See docs/decisions/0103-archive.md.
//
// The leader of each group uploads its log and its bases (uploader.go, bases.go). Followers ask how far it is, and keep the rest of
// the log for the case that they lead next (replica.go). The leader of the meta group is the coordinator: it marks restore points,
// stores each when the logs have reached it (coordinator.go, queue.go), and prunes the archive (pruner.go). All nodes check
// that they see the coordinator's archive (watch.go), and complete it before they stop (finish.go).
//
// All of that belongs to one location (destination.go). The cluster map names it, and can change it at any time (archiver.go). A new
// location is tried from all nodes first (location.go).
//
// Invariants:
//   - No write waits for the store. Uploads read the log and Raft's snapshots from the node's disk.
//   - Nothing depends on a single uploader: two leaders only store overlapping segments.
//   - A node writes only into an archive whose descriptor names its cluster.
//   - Plain text follows encrypted objects only after an operator has chosen that (keys.go).
package archiver

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"math"
	"sync"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
	"github.com/ringraft/ringraft/shard/source"
)

// Config configures an archiver. All but Flags and Memory are required.
type Config struct {
	Node string
	// Open returns the store at a location, with this node's credentials. It does not touch the store.
	Open func(location string) (objectstore.Store, error)
	// Flags stand for the settings that the cluster has not chosen yet.
	Flags  placement.Archive
	Memory int64 // of the process, in bytes; 0 if that is not known
	Logger *slog.Logger
}

var errOff = errors.New("the node has no archive")

// Archiver implements [source.Archiver]. It passes each call to the destination for the present location.
type Archiver struct {
	cfg     Config
	cluster source.Cluster

	mu          sync.Mutex
	location    string        // "" while the archive is off
	destination *destination  // nil meanwhile
	moved       chan struct{} // is closed when they change
	moves       int
}

// New returns an archiver that has not touched any store yet.
func New(cfg Config) *Archiver { return &Archiver{cfg: cfg, moved: make(chan struct{})} }

// Attach implements [source.Archiver].
func (a *Archiver) Attach(cluster source.Cluster) { a.cluster = cluster }

// current returns the destination for the newest map, or nil.
func (a *Archiver) current() (_ *destination, moved <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	location := a.cluster.Map().Archive.Or(a.cfg.Flags).Location
	if location == placement.NoArchive {
		location = ""
	}
	if location == a.location {
		return a.destination, a.moved
	}
	a.location = location
	a.destination = nil
	if location != "" {
		a.destination = newDestination(a.cfg, a.cluster, location)
	}
	a.moves++
	close(a.moved)
	a.moved = make(chan struct{})
	return a.destination, a.moved
}

// destinations yields the present one and each later one, until ctx ends. The context of each ends with the next move. Nobody waits for
// the work of an earlier one, since a store that hangs is a reason to move.
func (a *Archiver) destinations(ctx context.Context) iter.Seq2[context.Context, *destination] {
	return func(yield func(context.Context, *destination) bool) {
		for more := true; more && ctx.Err() == nil; {
			d, moved := a.current()
			stay, leave := context.WithCancel(ctx)
			more = yield(stay, d)
			if more {
				select {
				case <-moved:
				case <-ctx.Done():
				}
			}
			leave()
		}
	}
}

// Active implements [source.Archiver].
func (a *Archiver) Active() bool {
	d, _ := a.current()
	return d != nil
}

// NoteMap implements [source.Archiver].
func (a *Archiver) NoteMap() { a.current() }

// Moves implements [source.Archiver].
func (a *Archiver) Moves() int {
	a.NoteMap()
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.moves
}

// Run implements [source.Archiver].
func (a *Archiver) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	wasOn := false
	for stay, d := range a.destinations(ctx) {
		if d != nil {
			a.cfg.Logger.Info("the node archives", "to", d.location)
			running.Go(func() { d.run(stay) })
		} else if wasOn {
			a.cfg.Logger.Warn("the archive is turned off; its objects stay, and are no longer pruned")
		}
		wasOn = d != nil
	}
}

// Follow implements [source.Archiver].
func (a *Archiver) Follow(ctx context.Context, log source.Log) {
	var running sync.WaitGroup
	defer running.Wait()
	for stay, d := range a.destinations(ctx) {
		if d == nil {
			log.Retain(math.MaxUint64)
			continue
		}
		log.Retain(0)
		running.Go(func() { d.followLog(stay, lentLog{log, stay.Done()}) })
	}
}

// lentLog ignores what a destination wants to retain after a move.
type lentLog struct {
	source.Log
	returned <-chan struct{}
}

func (l lentLog) Retain(index uint64) {
	select {
	case <-l.returned:
	default:
		l.Log.Retain(index)
	}
}

// Status implements [source.Archiver].
func (a *Archiver) Status() *clusterop.ArchiveStatus {
	d, _ := a.current()
	if d == nil {
		return nil
	}
	return new(d.status())
}

// Point implements [source.Archiver].
func (a *Archiver) Point(ctx context.Context, reason string) (int64, error) {
	d, _ := a.current()
	if d == nil {
		return 0, errOff
	}
	return d.point(ctx, reason)
}

// AwaitPoint implements [source.Archiver].
func (a *Archiver) AwaitPoint(ctx context.Context, time int64) bool {
	d, _ := a.current()
	return d != nil && d.awaitPoint(ctx, time)
}

// Finish implements [source.Archiver].
func (a *Archiver) Finish(ctx context.Context) error {
	d, _ := a.current()
	if d == nil {
		return nil
	}
	return d.finish(ctx)
}

// HandleCall implements [source.Archiver].
func (a *Archiver) HandleCall(ctx context.Context, request []byte) ([]byte, error) {
	var c call
	if err := op.DecodeDetail(request, &c); err != nil {
		return nil, err
	}
	if c.Survey != nil {
		return op.EncodeDetail(a.answerSurvey(ctx, *c.Survey)), nil
	}
	d, _ := a.current()
	if d == nil {
		return nil, errOff
	}
	reply, err := d.answer(ctx, c)
	if err != nil {
		return nil, err
	}
	return op.EncodeDetail(reply), nil
}
