package archiver

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
	"github.com/ringraft/ringraft/shard/source"
)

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

// destination uploads to one location. A move replaces it, so nothing that it knows is taken for true at another location.
type destination struct {
	cfg          Config
	cluster      source.Cluster
	location     string
	segmentBytes int
	writers      chan *archive.SegmentWriter // the free lanes
	baseTurn     chan baseFailure            // is empty while a base is uploaded
	health       health
	coordinator  *coordinator
	replicas     sync.Map    // *replica by group
	finished     atomic.Bool // see finish

	storeMu sync.Mutex
	store   objectstore.Store // nil until it could be opened

	mu     sync.Mutex
	opened *archive.Archive // without keys; nil if the store had none
	read   time.Time        // when its descriptor was
	plain  string           // the ID of the archive that is known to take plain text
}

// newDestination does not touch the store.
func newDestination(cfg Config, cluster source.Cluster, location string) *destination {
	d := &destination{
		cfg: cfg, cluster: cluster, location: location,
		writers: make(chan *archive.SegmentWriter, lanes), baseTurn: make(chan baseFailure, 1),
	}
	d.baseTurn <- baseFailure{}
	d.segmentBytes = int(min(max(cmp.Or(cfg.Memory, 1<<30)/segmentShare, leastSegment), mostSegment))
	for range lanes {
		d.writers <- new(archive.SegmentWriter)
	}
	d.health.log = cfg.Logger
	d.health.problems = map[string]string{}
	d.health.status = clusterop.ArchiveStatus{Location: location, Started: cluster.Now()}
	d.coordinator = newCoordinator(d)
	return d
}

// openStore tries again at each call after a failure, since a file with credentials may appear.
func (d *destination) openStore() (objectstore.Store, error) {
	d.storeMu.Lock()
	defer d.storeMu.Unlock()
	if d.store != nil {
		return d.store, nil
	}
	store, err := d.cfg.Open(d.location)
	if err != nil {
		return nil, err
	}
	d.store = store
	return store, nil
}

func (d *destination) closeStore() {
	d.storeMu.Lock()
	defer d.storeMu.Unlock()
	if d.store != nil {
		_ = d.store.Close() // it only ends idle connections
	}
}

// logTime returns the present in the scale of the archive.
func (d *destination) logTime() int64 { return d.cluster.Now() + d.cluster.Map().LogOffset }

func (d *destination) run(ctx context.Context) {
	defer d.closeStore()
	var loops sync.WaitGroup
	loops.Go(func() { d.coordinator.run(ctx) })
	loops.Go(func() { d.coordinator.queue.run(ctx) })
	loops.Go(func() { d.prune(ctx) })
	loops.Go(func() { d.watch(ctx) })
	loops.Wait()
}

func (d *destination) status() clusterop.ArchiveStatus {
	status := d.health.current()
	status.Stored = d.coordinator.queue.stored.Load()
	for _, value := range d.replicas.Range {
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
		if since := r.pending.Load(); since != 0 && len(d.cluster.Map().Groups) == 1 {
			status.Lag = d.cluster.Now() - since
		}
	}
	return status
}

func (d *destination) settings() placement.Archive { return d.cluster.Map().Archive.Or(d.cfg.Flags) }

// metaGroup is led by the coordinator.
const metaGroup = 0

func (d *destination) coordinates() bool {
	return d.cluster.Leader(metaGroup) == d.cfg.Node && d.cluster.Map().Epoch != 0
}

// find returns the cluster's archive, without keys. Only the coordinator creates it, so a directory that the nodes do not share is noticed.
func (d *destination) find(ctx context.Context) (*archive.Archive, error) {
	d.mu.Lock()
	known, read := d.opened, d.read
	d.mu.Unlock()
	if known != nil && time.Since(read) < descriptorLife {
		return known, nil
	}
	store, err := d.openStore()
	if err != nil {
		return nil, err
	}
	opened, err := archive.OpenOwn(ctx, store, d.cluster.Map().Cluster)
	if err == nil || errors.Is(err, archive.ErrNoArchive) {
		d.remember(opened)
	}
	return opened, err
}

func (d *destination) remember(opened *archive.Archive) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.opened = opened
	d.read = time.Now()
}

// foundID returns the ID of the archive that this node has last seen, or "".
func (d *destination) foundID() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.opened == nil {
		return ""
	}
	return d.opened.ID
}

// open returns the cluster's archive with the keys for writing.
func (d *destination) open(ctx context.Context) (*archive.Archive, error) {
	found, err := d.find(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := d.keysFor(ctx, found)
	return found.WithKeys(keys), err
}

func (d *destination) openOrCreate(ctx context.Context) (*archive.Archive, error) {
	opened, err := d.open(ctx)
	if !errors.Is(err, archive.ErrNoArchive) {
		return opened, err
	}
	if err := d.create(ctx); err != nil {
		return nil, err
	}
	return d.open(ctx)
}

// create begins the cluster's archive, which find has missed.
func (d *destination) create(ctx context.Context) error {
	store, err := d.openStore()
	if err != nil {
		return err
	}
	m := d.cluster.Map()
	created, err := archive.Create(ctx, store, m.Cluster, d.cluster.Now()+m.WallOffset)
	if err != nil {
		return err
	}
	if created.String() != store.String() {
		d.cfg.Logger.Info("the location has the archive of another cluster, which stays; this one gets the folder cluster-ID", "cluster", m.Cluster)
	}
	d.remember(created)
	return nil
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
