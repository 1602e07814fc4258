package cacheaside

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// Near keeps entries in this process, until the change feed or a write of its client outdates them.
type Near struct {
	NearConfig
	cluster *Cluster
	sender  *Sender
	begun   time.Time // monotonic times count from here
	seed    maphash.Seed
	shards  [nearShards]nearShard
	reads   sharedReads
	stop    context.CancelFunc
	ready   chan struct{}
	ended   chan struct{}

	mu     sync.Mutex
	groups map[uint64]*heardGroup // whose feeds it follows
	// feeds has the last feed of each group, also after its end.
	feeds map[uint64]uint64
}

// NearConfig has the limits of a [Near].
type NearConfig struct {
	Prefix string        // other keys are not kept
	MaxAge time.Duration // of an entry whose changes may not have arrived
	Bytes  int
}

// The defaults and the bound of a [NearConfig].
const (
	DefaultNearAge   = time.Second
	DefaultNearBytes = 64 << 20
	MinNearAge       = 100 * time.Millisecond
)

// Check returns an error that names the wrong limit, or nil.
func (cfg NearConfig) Check() error {
	const maxAge = op.MaxBound * time.Millisecond
	switch {
	case cfg.MaxAge < MinNearAge || cfg.MaxAge > maxAge:
		return op.Invalid("age", "is %v; it must be %v to %v", cfg.MaxAge, MinNearAge, maxAge)
	case cfg.Bytes < nearShards:
		return op.Invalid("bytes", "is %d; it must be %d at least", cfg.Bytes, nearShards)
	}
	return nil
}

// CheckNear returns why the client cannot have a near cache. It asks the cluster, because the feed would try for ever.
func (c *Cluster) CheckNear(ctx context.Context, cfg NearConfig) error {
	if err := cfg.Check(); err != nil {
		return err
	}
	_, err := c.do(ctx, op.Follow{Key: []byte(cfg.Prefix), Prefix: true, Limit: 1}, c.options(op.Local))
	return err
}

// StartNear returns a near cache, which keeps the entries of a group once it follows its feed.
func (s *Sender) StartNear(cfg NearConfig) *Near {
	c := s.cluster
	ctx, stop := context.WithCancel(context.Background())
	n := &Near{
		NearConfig: cfg, cluster: c, sender: s, begun: time.Now(), seed: maphash.MakeSeed(), stop: stop,
		ready: make(chan struct{}), ended: make(chan struct{}), groups: map[uint64]*heardGroup{}, feeds: map[uint64]uint64{},
	}
	for i := range n.shards {
		n.shards[i].most = cfg.Bytes / nearShards
	}
	c.nears.add(n)
	go func() {
		defer close(n.ended)
		feed := caller.Patience{Deaf: cfg.MaxAge, User: c.User, Prefix: cfg.Prefix}
		c.Caller.Listen(ctx, feed, nearListener{n}, func() { close(n.ready) })
	}()
	return n
}

// Ready is closed once the cache follows all groups.
func (n *Near) Ready() <-chan struct{} { return n.ready }

// Close frees the entries. Later reads ask the cluster each time.
func (n *Near) Close() {
	n.stop()
	<-n.ended
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.groups) // so no entry is kept any more
	for i := range n.shards {
		n.shards[i].removeAll()
	}
	n.cluster.nears.remove(n)
}

func (n *Near) now() (monotonic, wall int64) {
	now := time.Now()
	return int64(now.Sub(n.begun)), now.UnixNano()
}

// Find returns the entry of a key, if this process has it. Callers share its bytes.
func (n *Near) Find(key string) (e Entry, kept bool) {
	monotonic, wall := n.now()
	x := n.shardOf(key).find(key, monotonic, wall)
	if x == nil {
		return Entry{}, false
	}
	return x.entry(monotonic), true
}

// FindLast returns the entry that a key had when its group fell silent, or the one of [Near.Revise]. Another client may have changed the key
// since. An entry is not returned once the group has been heard again.
func (n *Near) FindLast(key string) (e Entry, kept bool) {
	monotonic, _ := n.now()
	x := n.shardOf(key).findUnexpired(key, monotonic)
	if x == nil || !x.found {
		return Entry{}, false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return x.entry(monotonic), x.group.feed == n.feeds[n.cluster.groupOf(key)]
}

// Revise replaces the entry for FindLast with a loaded one, so that it never returns an older row than a caller has got.
func (n *Near) Revise(key string, e Entry) {
	monotonic, wall := n.now()
	var next *nearValue
	if e.isStored() {
		next = newNearValue(e, monotonic)
	}
	n.shardOf(key).revise(key, next, monotonic, wall)
}

// Read is [Sender.Read], and keeps the entry. Concurrent callers share a request.
func (n *Near) Read(ctx context.Context, key string) (Entry, error) {
	return n.reads.await(ctx, key, n.MaxAge, func(ctx context.Context) (Entry, error) {
		began := n.beginRead(key)
		o, index := n.sender.read(ctx, key)
		if o.Err == nil {
			n.keep(key, o.Entry, began, index)
		}
		return o.Entry, o.Err
	})
}

// ReadMany is [Sender.ReadMany], and keeps the entries.
func (n *Near) ReadMany(ctx context.Context, keys []string) []Outcome {
	began := make([]readStart, len(keys))
	for i, key := range keys {
		began[i] = n.beginRead(key)
	}
	outcomes, indexes := n.sender.readMany(ctx, keys)
	for i, o := range outcomes {
		if o.Err == nil {
			n.keep(keys[i], o.Entry, began[i], indexes[i])
		}
	}
	return outcomes
}

// readStart is the moment before a request.
type readStart struct {
	monotonic int64
	ownWrites uint64 // of the key's shard
}

func (n *Near) beginRead(key string) readStart {
	monotonic, _ := n.now()
	return readStart{monotonic, n.shardOf(key).ownWrites.Load()}
}

// keep stores an entry that was read at a log index, unless it has changed since.
func (n *Near) keep(key string, e Entry, began readStart, index uint64) {
	if !strings.HasPrefix(key, n.Prefix) {
		return
	}
	x := newNearValue(e, began.monotonic)
	n.mu.Lock()
	defer n.mu.Unlock()
	g := n.groups[n.cluster.groupOf(key)]
	if g != nil && g.heard.Current([]byte(key), index, x.version) {
		x.group = g.values
		n.shardOf(key).put(key, x, began.ownWrites)
	}
}

// nearSet has the open near caches of a client.
type nearSet struct {
	mu  sync.Mutex // for changes
	all atomic.Pointer[[]*Near]
}

func (s *nearSet) list() []*Near {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *nearSet) add(n *Near) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.Store(new(append(slices.Clone(s.list()), n)))
}

func (s *nearSet) remove(n *Near) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.Store(new(slices.DeleteFunc(slices.Clone(s.list()), func(other *Near) bool { return other == n })))
}

// Sent must be called after each operation of the client, whatever its outcome. So its near caches show its own writes at once.
func (c *Cluster) Sent(o op.Op) {
	if len(c.nears.list()) == 0 || o == nil || op.Has(o, op.ReadOnly) {
		return
	}
	for _, key := range op.XXHash.Keys(o) { // the keys of clients are the same for all hashes
		c.Wrote(string(key))
	}
}

// Wrote is Sent for a write of some keys.
func (c *Cluster) Wrote(keys ...string) {
	for _, n := range c.nears.list() {
		for _, key := range keys {
			if strings.HasPrefix(key, n.Prefix) {
				n.shardOf(key).noteOwnWrite(key)
			}
			n.reads.detach(key)
		}
	}
}

// Cleared is Wrote for all keys with a prefix.
func (c *Cluster) Cleared(prefix string) {
	for _, n := range c.nears.list() {
		for i := range n.shards {
			n.shards[i].noteOwnClear(prefix)
		}
		n.reads.detachAll()
	}
}
