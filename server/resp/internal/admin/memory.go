package admin

import (
	"cmp"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// Some frameworks send INFO for each page. So the memory of the process is sampled, as in Redis, and no sample stops other goroutines.

const (
	sampleLife = 100 * time.Millisecond
	// purgePause is the least time between two purges. Each is a full collection.
	purgePause = time.Second
)

// memorySample is in bytes.
type memorySample struct {
	machine, resident                   int64
	allocated, heapActive, heapResident int64
}

// processMemory has the last sample. The zero value works.
type processMemory struct {
	mu      sync.Mutex
	sample  memorySample
	sampled time.Time

	purging sync.Mutex
	purged  time.Time
}

func (p *processMemory) recent() memorySample {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.sampled) >= sampleLife {
		p.sample = sampleMemory()
		p.sampled = time.Now()
	}
	return p.sample
}

func sampleMemory() memorySample {
	const total, released, objects, unused, free = 0, 1, 2, 3, 4
	classes := []metrics.Sample{
		total:    {Name: "/memory/classes/total:bytes"},
		released: {Name: "/memory/classes/heap/released:bytes"},
		objects:  {Name: "/memory/classes/heap/objects:bytes"},
		unused:   {Name: "/memory/classes/heap/unused:bytes"},
		free:     {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(classes)
	bytes := func(class int) int64 { return int64(classes[class].Value.Uint64()) }
	return memorySample{
		machine: sizing.Machine(os.DirFS("/")), resident: cmp.Or(headroom.Resident(), bytes(total)-bytes(released)),
		allocated: bytes(objects), heapActive: bytes(objects) + bytes(unused), heapResident: bytes(objects) + bytes(unused) + bytes(free),
	}
}

// recordLimit is the limit of a node's records without their loans. It holds for one map, and one sum of the limits with loans.
type recordLimit struct {
	epoch            uint64
	withLoans, bytes int64
}

// recordMemory returns the bytes of this node's records, and their limit. It needs the node's whole status only if that has changed.
func (c *Client) recordMemory() (used, limit int64) {
	if c.Figures.isPort() {
		return c.portMemory()
	}
	s := c.Server
	epoch := s.Cluster.Map().Epoch
	if known := s.limit.Load(); known != nil && known.epoch == epoch && s.Node.Starting() == nil {
		var bytes, withLoans int64
		for _, g := range s.Node.RecordUseOf(nil).Groups {
			bytes += g.Committed + g.Pending
			withLoans += g.Limit
		}
		if withLoans == known.withLoans {
			return bytes, known.bytes
		}
	}
	current := &recordLimit{epoch: epoch}
	for _, r := range c.replicasHere() {
		used += r.Bytes
		current.withLoans += r.Limit
		current.bytes += r.Limit - r.Loan
	}
	s.limit.Store(current)
	return used, current.bytes
}

// portMemory is recordMemory for one port of a range.
func (c *Client) portMemory() (used, limit int64) {
	if c.Server.Node.Starting() != nil {
		return 0, 0
	}
	own := c.Server.Cluster.Map().WithoutLoans()
	for _, g := range c.Server.Node.RecordUseOf(nil).Groups {
		if c.Figures.covers(g.Group) {
			used += g.Committed + g.Pending
			limit += own.MaxBytesOf(g.Group)
		}
	}
	return used, limit
}

// MemoryPurge returns the free memory of the process to the system, unless that has just happened.
func MemoryPurge(c *Client, _ command.Request, r *wire.Reply) error {
	p := &c.Server.memory
	p.purging.Lock()
	defer p.purging.Unlock()
	if time.Since(p.purged) >= purgePause {
		debug.FreeOSMemory()
		p.purged = time.Now()
	}
	r.OK()
	return nil
}
