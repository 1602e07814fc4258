// Package archiver uploads a running cluster to its archive. See docs/decisions/0103-archive.md.
//
// The leader of each group uploads its log and its bases (uploader.go, bases.go). Followers ask how far it is, and keep the rest of
// the log for the case that they lead next (replica.go). The leader of the meta group is the coordinator: it marks restore points,
// stores each when the logs have reached it (coordinator.go, queue.go), and prunes the archive (pruner.go). All nodes check
// that they see the coordinator's archive (watch.go), and complete it before they stop (finish.go).
//
// Invariants:
//   - No write waits for the store. Uploads read the log and Raft's snapshots from the node's disk.
//   - Nothing depends on a single uploader: two leaders only store overlapping segments.
//   - A node writes only into an archive whose descriptor names its cluster.
//   - Plain text follows encrypted objects only after an operator has chosen that (keys.go).
package archiver

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/archiver/source"
	"github.com/ringraft/ringraft/internal/transfer/archive"
	"github.com/ringraft/ringraft/internal/transfer/objectstore"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// Config configures an archiver. All but Flags and Memory are required.
type Config struct {
	Node  string
	Store objectstore.Store
	// Flags stand for the settings that the cluster has not chosen yet, or cannot store at its feature level.
	Flags  placement.Archive
	Memory int64 // of the process, in bytes; 0 if that is not known
	Logger *slog.Logger
}

const (
	// lanes is how many segments a node uploads at once.
	lanes = 2
	// A segment ends at one part in segmentShare of the node's memory, but between these sizes.
	segmentShare = 256
	leastSegment = 1 << 20
	mostSegment  = 16 << 20
	// descriptorLife is how long a node relies on the descriptor that it has read.
	descriptorLife = 10 * time.Second
)

// Archiver implements [source.Archiver].
type Archiver struct {
	cfg          Config
	cluster      source.Cluster
	segmentBytes int
	writers      chan *archive.SegmentWriter // the free lanes
	baseTurn     chan baseFailure            // is empty while a base is uploaded
	health       health
	coordinator  *coordinator
	replicas     sync.Map    // *replica by group
	finished     atomic.Bool // see Finish

	mu     sync.Mutex
	opened *archive.Archive // without keys; nil if the store had none
	read   time.Time        // when its descriptor was
	plain  string           // the ID of the archive that is known to take plain text
}

// New returns an archiver that has not touched the store yet.
func New(cfg Config) *Archiver {
	a := &Archiver{cfg: cfg, writers: make(chan *archive.SegmentWriter, lanes), baseTurn: make(chan baseFailure, 1)}
	a.baseTurn <- baseFailure{}
	a.segmentBytes = int(min(max(cmp.Or(cfg.Memory, 1<<30)/segmentShare, leastSegment), mostSegment))
	for range lanes {
		a.writers <- new(archive.SegmentWriter)
	}
	a.health.log = cfg.Logger
	a.health.problems = map[string]string{}
	a.coordinator = newCoordinator(a)
	return a
}

// Attach implements [source.Archiver].
func (a *Archiver) Attach(cluster source.Cluster) {
	a.cluster = cluster
	a.health.status = op.ArchiveStatus{Location: a.cfg.Store.String(), Started: cluster.Now()}
}

// logTime returns the present in the scale of the archive.
func (a *Archiver) logTime() int64 { return a.cluster.Now() + a.cluster.Map().LogOffset }

// Run implements [source.Archiver].
func (a *Archiver) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { a.coordinator.run(ctx) })
	loops.Go(func() { a.coordinator.queue.run(ctx) })
	loops.Go(func() { a.prune(ctx) })
	loops.Go(func() { a.watch(ctx) })
	loops.Wait()
}

// Status implements [source.Archiver].
func (a *Archiver) Status() op.ArchiveStatus {
	status := a.health.current()
	status.Stored = a.coordinator.queue.stored.Load()
	for _, value := range a.replicas.Range {
		r := value.(*replica)
		p := r.current()
		status.LastGap = max(status.LastGap, p.Gap)
		if !r.uploads.Load() {
			continue
		}
		if status.Leads == 0 || p.Base.Time < status.OldestBase {
			status.OldestBase = p.Base.Time
		}
		status.Leads++
	}
	return status
}

func (a *Archiver) settings() placement.Archive { return a.cluster.Map().Archive.Or(a.cfg.Flags) }

// metaGroup is led by the coordinator.
const metaGroup = 0

func (a *Archiver) coordinates() bool {
	return a.cluster.Leader(metaGroup) == a.cfg.Node && a.cluster.Map().Epoch != 0
}

// find returns the cluster's archive, without keys. Only the coordinator creates it, so a directory that the nodes do not share is noticed.
func (a *Archiver) find(ctx context.Context) (*archive.Archive, error) {
	a.mu.Lock()
	known, read := a.opened, a.read
	a.mu.Unlock()
	if known != nil && time.Since(read) < descriptorLife {
		return known, nil
	}
	opened, err := archive.OpenOwn(ctx, a.cfg.Store, a.cluster.Map().Cluster)
	if err == nil || errors.Is(err, archive.ErrNoArchive) {
		a.remember(opened)
	}
	return opened, err
}

func (a *Archiver) remember(opened *archive.Archive) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.opened = opened
	a.read = time.Now()
}

// foundID returns the ID of the archive that this node has last seen, or "".
func (a *Archiver) foundID() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.opened == nil {
		return ""
	}
	return a.opened.ID
}

// open returns the cluster's archive with the keys for writing.
func (a *Archiver) open(ctx context.Context) (*archive.Archive, error) {
	found, err := a.find(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := a.keysFor(ctx, found)
	return found.WithKeys(keys), err
}

func (a *Archiver) openOrCreate(ctx context.Context) (*archive.Archive, error) {
	opened, err := a.open(ctx)
	if !errors.Is(err, archive.ErrNoArchive) {
		return opened, err
	}
	m := a.cluster.Map()
	created, err := archive.Create(ctx, a.cfg.Store, m.Cluster, a.cluster.Now()+m.WallOffset)
	if err != nil {
		return nil, err
	}
	if created.String() != a.cfg.Store.String() {
		a.cfg.Logger.Info("the location has the archive of another cluster, which stays; this one gets the folder cluster-ID", "cluster", m.Cluster)
	}
	a.remember(created)
	return a.open(ctx)
}

// await waits for a signal or a duration. It returns false if ctx ends.
func await(ctx context.Context, signal <-chan struct{}, most time.Duration) bool {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-signal:
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
