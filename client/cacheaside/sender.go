package cacheaside

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// Sender sends the requests of one client or cache. Concurrent callers share them, see queues.go.
type Sender struct {
	cluster *Cluster
	guard   *Guard // may be nil
	owner   uint64 // of all its leases
	queues  sendQueues
}

// NewSender returns a sender whose requests a guard bounds. With a nil guard, the client's time limit holds.
func NewSender(cluster *Cluster, guard *Guard) *Sender {
	return &Sender{cluster: cluster, guard: guard, owner: rand.Uint64() | 1}
}

// Read returns the latest entry of a key.
func (s *Sender) Read(ctx context.Context, key string) (Entry, error) {
	o, _ := s.read(ctx, key)
	return o.Entry, o.Err
}

// read also returns the log index of the answer. A shared read takes a collection for an absent key. Without a guard, nothing is shared,
// since no claim may follow that would refuse the key.
func (s *Sender) read(ctx context.Context, key string) (Outcome, uint64) {
	items := []*item{{key: key}}
	if s.guard == nil {
		s.send(ctx, reading, items, false)
	} else {
		s.share(ctx, reading, items)
	}
	return outcomeOfRead(ctx, items[0])
}

// ReadMany returns the latest entries of keys, in their order.
func (s *Sender) ReadMany(ctx context.Context, keys []string) []Outcome {
	outcomes, _ := s.readMany(ctx, keys)
	return outcomes
}

func (s *Sender) readMany(ctx context.Context, keys []string) (outcomes []Outcome, indexes []uint64) {
	items := make([]*item, len(keys))
	for i, key := range keys {
		items[i] = &item{key: key}
	}
	s.share(ctx, reading, items)
	outcomes = make([]Outcome, len(keys))
	indexes = make([]uint64, len(keys))
	for i, it := range items {
		outcomes[i], indexes[i] = outcomeOfRead(ctx, it)
	}
	return outcomes, indexes
}

func outcomeOfRead(ctx context.Context, it *item) (Outcome, uint64) {
	if !it.isAnswered.Load() {
		return Outcome{Err: GaveUp(ctx)}, 0
	}
	return Outcome{Entry: entryOf(&it.answer), Err: it.err}, it.index
}

// send answers items, with one request per group and batch. With failsIfLocked, a locked key fails its batch at once.
func (s *Sender) send(ctx context.Context, kind step, items []*item, failsIfLocked bool) {
	tasks.InParallel(s.byGroup(items), func(_ int, rest []*item) {
		for len(rest) > 0 {
			n := batchLen(rest)
			s.sendBatch(ctx, kind, rest[:n], failsIfLocked)
			rest = rest[n:]
		}
	})
}

func (s *Sender) byGroup(items []*item) [][]*item {
	if len(items) == 1 {
		return [][]*item{items}
	}
	parts := map[uint64][]*item{}
	for _, it := range items {
		group := s.cluster.groupOf(it.key)
		parts[group] = append(parts[group], it)
	}
	return slices.Collect(maps.Values(parts))
}

// batchLen returns how many of the first items fit into one request.
func batchLen(items []*item) int {
	return caller.BatchLen(items, func(it *item) int { return len(it.key) + len(it.entry.Bytes) })
}

// sendBatch halves a batch that is refused, so that one key's trouble stays with that key.
func (s *Sender) sendBatch(ctx context.Context, kind step, batch []*item, failsIfLocked bool) {
	o := kind.newOp(batch, s.owner, s.cluster.facts())
	opts := s.cluster.options(kind.level())
	opts.Once = failsIfLocked
	grace := kind.wait()
	for _, it := range batch {
		grace += time.Duration(len(it.entry.Bytes)) * byteTime
	}
	var res op.Result
	err := s.guard.do(ctx, batch[0].key, kind.writes(), grace, func(ctx context.Context) (err error) {
		res, err = s.cluster.do(ctx, o, opts)
		return err
	})
	if len(batch) > 1 && isMistake(err) && !errors.Is(err, op.ErrForbidden) {
		s.send(ctx, kind, batch[:len(batch)/2], failsIfLocked)
		s.send(ctx, kind, batch[len(batch)/2:], failsIfLocked)
		return
	}
	for position, it := range batch {
		it.err = err
		it.index = res.Index
		if err == nil {
			it.answer, it.err = answerOf(o, &res, position)
		}
		it.isAnswered.Store(true)
	}
}

// isMistake reports whether a request was refused, and not for lack of memory.
func isMistake(err error) bool {
	return errors.Is(err, op.ErrRefused) && !errors.Is(err, op.ErrOutOfMemory)
}
