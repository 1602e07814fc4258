package touches

import (
	"sync"

	"github.com/ringraft/ringraft/raftfsm"
)

const (
	// A write adds at most growthFactor times the bytes of its operation, and all writes of an entry growthSlack more. That is an estimate.
	growthFactor, growthSlack = 4, 16 << 10
	// Writes wait for the touches before them. So an entry gets leastParts, and one more for each bytesPerPart of its operations.
	leastParts, mostParts, bytesPerPart = 4, 64, 4 << 10
	// stride is how many positions a lap passes under one lock.
	stride = 32 << 10
	// lapsPerTurnover is how many laps the leader makes while as many keys arrive as the group has.
	lapsPerTurnover = 4
)

// Collector chooses the touches of a leader's entries. Any goroutine may use it.
type Collector struct {
	FSM *raftfsm.FSM

	mu        sync.Mutex
	queued    [][]byte // see Queue
	shrinking int      // see BeginShrink
	inserts   uint64   // up to which the lap has advanced
	position  uint32
}

// Queue gives the next entry a part of a [Lap]. If no entry leaves, it drops what exceeds some parts.
func (c *Collector) Queue(keys [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queued) < leastParts*maxKeys {
		c.queued = append(c.queued, keys...)
	}
}

// BeginShrink announces a write that may evict more than it adds. Call EndShrink at its outcome.
func (c *Collector) BeginShrink() { c.addShrinking(1) }

// EndShrink undoes BeginShrink.
func (c *Collector) EndShrink() { c.addShrinking(-1) }

func (c *Collector) addShrinking(writes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrinking += writes
}

// BeforeEntry returns the touches that must precede an entry, in the parts of a [List]. unapplied is the bytes of its operations, and of
// those in flight.
func (c *Collector) BeforeEntry(unapplied int) (parts [][][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := List{MaxParts: min(leastParts+unapplied/bytesPerPart, mostParts)}
	if c.shrinking > 0 {
		list.MaxParts = mostParts
	}
	for _, key := range c.queued {
		list.Add(key)
	}
	c.queued = nil
	c.FSM.Order().CollectEndangered(growthFactor*int64(unapplied)+growthSlack, c.shrinking > 0, list.Add)
	c.followInsertsLocked(&list)
	return list.Parts
}

// followInsertsLocked advances the lap in step with the new keys.
func (c *Collector) followInsertsLocked(list *List) {
	progress, filling := c.FSM.Order().ReadProgress()
	inserts := progress.Inserts - min(c.inserts, progress.Inserts) // a snapshot starts the count again
	c.inserts = progress.Inserts
	if !filling || inserts == 0 {
		return
	}
	if c.position >= progress.Positions {
		c.position = 0
	}
	end := c.position + uint32(min(lapsPerTurnover*inserts, stride))
	c.position = c.FSM.Order().CollectReads(c.position, end, true, list.Add)
}
