package exec

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// source is where one run reads: the memory of this node's replicas, or else other nodes.
type source struct {
	*Executor
	groups *placement.Map
	clock  int64 // of this node, at the start of the run
	now    int64 // the time of the run: clock, unless it has a due time
	due    int64 // in group time, or 0; see expiry.go
	// fresh makes each read show the latest state: it goes through the caller, unless its key has a stamp. job is set with it.
	fresh      bool
	job        *Job
	stale      bool                    // a read has fallen back to level Local, see Job.MayBeStale
	missed     []uint64                // groups whose replica here could not answer
	viewed     []uint64                // groups whose replica here has answered
	latest     int64                   // the latest group time at which a record was read
	lock       *prefixLock             // may be nil
	slots      map[slotRange]*slotKeys // see presence.go
	ahead      readAhead
	prefetched map[string]op.Result // by key: inspections, see prefetch.go
	oneKey     [1][]byte            // memory for stamp

	// The present read of a replica. The function is made once, since it escapes.
	wanted wanted
	found  found
	look   func(op.GroupView)
}

// wanted is a read of a replica.
type wanted struct {
	key     []byte
	pageKey []byte // if it is set, the value is that of the page
	extent  extent
	version uint64 // that the run has seen before, or 0. Another one needs no value
}

// guarded reports whether the read is checked by a version, so that it need not show the latest state.
func (w *wanted) guarded() bool { return w.pageKey != nil || w.version != 0 }

// found is a record as a replica has it. Its version is 0 if there is none.
type found struct {
	op.Record
	now     int64 // of the replica
	copied  int   // bytes of memory that it takes here
	omitted int   // the length of the value, if the record is only a head
	inPlace bool  // the omitted value needs no copy
	leased  bool  // it is absent, and somebody loads it
}

func (x *Executor) newSource() *source {
	s := &source{Executor: x, groups: x.cfg.Cluster.Map(), clock: x.cfg.Clock()}
	s.now = s.clock
	s.look = s.lookIn
	return s
}

// delegates reports whether a read of a collection is sent through the caller as a whole.
func (s *source) delegates(key []byte) bool {
	if s.fresh {
		return !s.job.LargeAnswer
	}
	return s.hasMissed(key)
}

func (s *source) hasMissed(key []byte) bool {
	return len(s.missed) > 0 && slices.Contains(s.missed, s.groupOfKey(key))
}

func (s *source) groupOfKey(key []byte) uint64 { return s.groups.GroupOf(s.groups.SlotOf(key)) }

// here reads a record into s.found.
func (s *source) here(ctx context.Context, w wanted) bool {
	stale := s.stale && w.guarded() // other nodes return pages only in a transaction, which needs a majority
	needsLatest := s.fresh && !w.guarded()
	if needsLatest || s.hasMissed(w.key) && !stale || ctx.Err() != nil {
		return false
	}
	bound := s.seen.Newest(s.groupOfKey(w.key))
	if stale {
		bound = 0
	}
	return s.view(ctx, w, bound)
}

// view reads a record or a page into s.found, once the replica here shows the index bound.
func (s *source) view(ctx context.Context, w wanted, bound uint64) bool {
	group := s.groupOfKey(w.key)
	s.wanted = w
	current := s.lock == nil || s.lock.isCurrent(group)
	shown := s.cfg.Replicas.View(ctx, group, w.key, bound, s.clock, s.look) // also lets the replica catch up
	if !current || !shown {
		s.missed = append(s.missed, group)
		return false
	}
	if !slices.Contains(s.viewed, group) {
		s.viewed = append(s.viewed, group)
	}
	return true
}

// recordHere reads a record into s.found. stamped says that the replica here shows the latest state of the key.
func (s *source) recordHere(ctx context.Context, w wanted, stamped bool) bool {
	needsCaller := s.fresh && (s.job.Observe != nil || s.job.avoidsLeases())
	if !stamped || needsCaller || s.hasMissed(w.key) || ctx.Err() != nil {
		return s.here(ctx, w)
	}
	return s.view(ctx, w, 0)
}

func (s *source) lookIn(v op.GroupView) {
	w := &s.wanted
	head, present := v.Peek(w.key)
	s.found = found{Record: head, now: v.Now()}
	if !present {
		s.found.leased = v.HasLease(w.key)
	}
	switch {
	case w.pageKey != nil:
		page, _ := v.Lookup(w.pageKey)
		s.found.Value = page.Value
	case w.extent == noValue, w.version != 0 && w.version != head.Version:
		s.found.Value = nil
		return
	case w.extent.covers(&head):
		s.found.Record = v.Load(head)
	default:
		s.found.omitValue()
	}
	s.found.copied = len(s.found.Value)
	switch {
	case s.found.copied <= lru.Lasting:
		s.found.Value = bytes.Clone(s.found.Value)
	case !head.Compressed: // a long value never moves
		s.found.copied = 0
	}
}

// ask reads the latest state through the caller.
func (s *source) ask(ctx context.Context, o op.Routed) op.Result {
	if ctx.Err() != nil {
		return op.Fail(errOverdue())
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	opts := caller.Options{User: access.System, Level: op.Fresh, NoTouch: true}
	if s.job != nil {
		if opts.Seen = s.job.Seen; s.job.Level == op.Linearizable {
			opts.Level = op.Linearizable
		}
	}
	res := s.do(ctx, o, opts)
	if s.job != nil && s.job.Observe != nil {
		s.job.Observe(o, &res)
	}
	// A long run returns to the replica here once that has caught up.
	if group := s.groups.GroupOf(s.groups.Hash.SlotAt(o, 0)); res.Err == nil && s.cfg.Replicas.Applied(group) >= max(res.Index, 1) {
		s.missed = slices.DeleteFunc(s.missed, func(g uint64) bool { return g == group })
	}
	return res
}

// do reads at level Available if the job allows it.
func (s *source) do(ctx context.Context, o op.Op, opts caller.Options) op.Result {
	if s.job == nil || !s.job.MayBeStale {
		return s.cfg.Cluster.Do(ctx, o, opts)
	}
	ctx, stale := caller.TrackStale(ctx)
	res := s.cfg.Cluster.Do(ctx, o, opts.At(op.Available))
	s.stale = s.stale || stale()
	return res
}

// record reads a record, with at least as much of its value as an extent covers.
func (s *source) record(ctx context.Context, key []byte, extent extent, stamped bool) (found, *op.Error) {
	if s.recordHere(ctx, wanted{key: key, extent: extent}, stamped) {
		return s.found.at(s.due), nil
	}
	res, prefetched := s.prefetched[string(key)]
	if prefetched {
		delete(s.prefetched, string(key))
	} else {
		res = s.ask(ctx, s.inspection(key, extent.remoteBytes()))
	}
	return s.inspected(&res), res.Err
}

// inspection returns the read of a record whose value is wanted up to so many bytes.
func (s *source) inspection(key []byte, most int) inspection {
	if !compat.At(s.groups.FeatureLevel).Heads {
		return op.Get{Key: key, Inspect: true}
	}
	return op.InspectHead{Key: key, Most: int64(most)}
}

type inspection interface {
	op.Read
	op.Routed
}

// inspected returns the record in the result of an inspection.
func (s *source) inspected(res *op.Result) found {
	f := found{now: s.clock, Record: op.Record{
		Value: res.Value, Version: res.Version, Sticky: res.Number == op.InspectedSticky,
		Tree: res.Number == op.InspectedTree, Protected: res.Number == op.InspectedProtected || res.Number == op.InspectedTree,
	}}
	f.leased = res.Number == op.InspectedLease
	f.copied = len(res.Value)
	if length := inspectedLength(res); length > len(res.Value) {
		f.omitted = length
	}
	if len(res.Next) >= 8 {
		f.now = int64(binary.BigEndian.Uint64(res.Next))
	}
	f.Deadline = shifted(res.TTL, f.now)
	return f.at(s.due)
}

// inspectedLength returns the length of the whole value, or 0 if the result does not tell.
func inspectedLength(res *op.Result) int {
	if len(res.Next) != 16 {
		return 0
	}
	return int(binary.BigEndian.Uint64(res.Next[8:]))
}

// page returns a page of the collection at key, if that still has the version of root. Both are read at one instant.
func (s *source) page(ctx context.Context, key []byte, root op.Record, number uint64) ([]byte, *op.Error) {
	pageKey := s.groups.Hash.PageKey(key, root, number)
	if !s.here(ctx, wanted{key: key, pageKey: pageKey}) || s.found.Version < root.Version { // the root may have come from the leader
		page, err := s.remotePage(ctx, key, root, number)
		if err != nil {
			return nil, err
		}
		s.found.Version = root.Version
		s.found.Value = page
	}
	switch {
	case s.found.Version != root.Version:
		return nil, errChanged
	case len(s.found.Value) == 0:
		return nil, op.Invalid("key", "has a damaged collection: page %d is missing", number)
	}
	return s.found.Value, nil
}

// elements lets another replica run a read, on a version of a collection. The result may be a refusal.
func (s *source) elements(ctx context.Context, o op.Elements, version uint64) (op.Result, *op.Error) {
	res := s.ask(ctx, o)
	switch {
	case res.Err.Is(op.ErrRefused):
		return res, nil
	case res.Err == nil && res.Version != version:
		return res, errChanged
	}
	return res, res.Err
}

func errOverdue() *op.Error { return op.Unavailable(wire.Overdue) }
