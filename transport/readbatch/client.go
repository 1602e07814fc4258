package readbatch

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// Config is what a [Client] needs from its node. All fields are required.
type Config struct {
	Self   string
	Map    func() *placement.Map
	Looker op.Looker // its answers at level Fresh show one instant
	// NodeFor returns the node that should answer the reads of a group, or "".
	NodeFor func(m *placement.Map, group uint64) string
	// AwaitLeases returns when the leaders here have their leases for some groups, or after a short time.
	AwaitLeases func(ctx context.Context, groups []uint64)
	// Call sends a request, which begins with Kind. The other node passes the rest to [Client.Serve].
	Call func(ctx context.Context, node string, request []byte) ([]byte, error)
	Kind byte
	// Count gets the number of commands that go to another node.
	Count func(commands int)
}

// Client sends the batches of a node, and serves those of others. Any goroutine may use it.
type Client struct {
	cfg        Config
	batches    sync.Pool // of *Batch
	responders sync.Pool // of *responder

	mu      sync.Mutex
	links   map[string]*link  // by node
	applied map[uint64]uint64 // by group: the index in its last answer, see instant.go
	closed  bool
}

// New returns a client, which must be closed.
func New(cfg Config) *Client {
	c := &Client{cfg: cfg, links: map[string]*link{}, applied: map[uint64]uint64{}}
	c.batches.New = func() any { return new(Batch) }
	c.responders.New = func() any { return newResponder(cfg.Looker) }
	return c
}

// NewBatch returns an empty batch.
func (c *Client) NewBatch() *Batch {
	b := c.batches.Get().(*Batch)
	b.client = c
	b.placed = c.cfg.Map()
	return b
}

// Close ends the running batches. Later ones take no remote keys.
func (c *Client) Close() {
	c.mu.Lock()
	c.closed = true
	links := slices.Collect(maps.Values(c.links))
	c.mu.Unlock()
	for _, l := range links {
		l.rounds.Close()
	}
}

func (c *Client) routeTo(m *placement.Map, group uint64) (r route, found bool) {
	node := c.cfg.NodeFor(m, group)
	if node == c.cfg.Self {
		return route{group: group}, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if node == "" || c.closed {
		return r, false
	}
	l := c.links[node]
	if l == nil {
		l = newLink(&c.cfg, node)
		c.links[node] = l
	}
	return route{group: group, link: l, applied: c.applied[group]}, !l.paused()
}

func (c *Client) noteApplied(reads []Read) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range reads {
		if last := reads[i].stability.Last; last != 0 {
			c.applied[reads[i].Group] = last
		}
	}
}
