package server

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sizing"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// A large request uses the memory that records leave. So does a long value on its way into a group, at each of the group's replicas.
// This file evicts records for both. See docs/decisions/0096-memory-of-nodes.md.

const (
	// sparePeriod is how often a node looks for long values that other nodes send.
	sparePeriod = 100 * time.Millisecond
	// evictionSlack is how many more bytes are evicted than needed, because other clients keep writing.
	evictionSlack = 2 << 20
)

// spareMemory is the budget.Node of a node.
type spareMemory struct {
	node   *Node
	shares sizing.Shares
	wanted tasks.Signal
}

func newSpareMemory(n *Node) *spareMemory {
	return &spareMemory{node: n, shares: n.cfg.shares(), wanted: tasks.NewSignal()}
}

// Room is twice the limit of the records if the node does not know its memory.
func (s *spareMemory) Room() budget.Room {
	switch {
	case s.node.cfg.Witness:
		return budget.Room{}
	case s.shares.Total == 0:
		return budget.Room{Spare: 2 * s.node.shard.Map().MaxMemory(), Assumed: true}
	}
	use := s.node.shard.RecordUse()
	spare := s.shares.Spare(use)
	room := budget.Room{Spare: max(spare, 0), Pending: use.Total().Pending, ForReads: s.shares.ForReads()}
	if s.mayEvict(use) {
		room.Evictable = max(use.Total().Evictable+min(spare, 0), 0)
	}
	return room
}

// mayEvict is false if a max-bytes that was set by hand has put the records beyond their share for good.
func (s *spareMemory) mayEvict(use sizing.RecordUse) bool {
	return compat.At(s.node.shard.Map().FeatureLevel).Tenants && use.Total().Committed <= s.shares.Records
}

func (s *spareMemory) Evict() { s.wanted.Send() }

// run evicts until ctx ends.
func (s *spareMemory) run(ctx context.Context) {
	if s.node.cfg.Witness || s.shares.Total == 0 {
		return
	}
	tick := time.NewTicker(sparePeriod)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.wanted:
		}
		s.evictShortfall(ctx)
	}
}

func (s *spareMemory) evictShortfall(ctx context.Context) {
	use := s.node.shard.RecordUse()
	loan := s.node.memory.Loan()
	spare := s.shares.Spare(use)
	shortfall := loan.Bytes - spare
	needed := loan.Bytes > 0 || use.Total().Pending > budget.LongValue
	if !needed || shortfall <= 0 || !s.mayEvict(use) {
		return
	}
	// A copy of a long value that another node has admitted exceeds the share by less than this.
	urgent := -spare > s.shares.Clients
	var groups sync.WaitGroup
	for _, g := range use.Groups {
		keep := use.Keep(g, shortfall+evictionSlack)
		if keep < g.Committed {
			groups.Go(func() { s.evictIn(ctx, g.Group, op.Evict{Keep: keep, SpareLong: !loan.EvictsLong && !urgent}) })
		}
	}
	groups.Wait()
	s.node.memory.Litter(use.Held - s.node.shard.MemoryHeld())
}

// evictIn leaves a failure to the next look.
func (s *spareMemory) evictIn(ctx context.Context, group uint64, o op.Evict) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for slot := range uint16(op.Slots) {
		if s.node.shard.Map().GroupOf(slot) != group {
			continue
		}
		o.OnSlot = slot
		for {
			res := s.node.caller.Do(ctx, o, caller.Options{User: access.System})
			if !res.Unmet {
				return
			}
		}
	}
}

// tempFileShare: a temporary file may take one in so many bytes of the free disk. Several can be growing at once.
const tempFileShare = 8

// TempFile uses the data directory, because the system's temporary one may be in memory.
func (s *spareMemory) TempFile(bytes int64) (*os.File, error) {
	var disk unix.Statfs_t
	if err := unix.Statfs(s.node.cfg.Data, &disk); err != nil {
		return nil, err
	}
	free := int64(disk.Bavail)*int64(disk.Bsize) - s.node.cfg.MinFree
	if bytes > free/tempFileShare {
		return nil, errors.New("the disk is nearly full")
	}
	file, err := os.CreateTemp(s.node.cfg.Data, "reply-*.tmp")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
