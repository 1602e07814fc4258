package exec

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat/ability"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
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
	key, pageKey []byte
	withoutValue bool
	found        found
	look         func(op.View)
}

// found is a record as a replica has it. Its version is 0 if there is none.
type found struct {
	op.Record
	now    int64 // of the replica
	copied int   // bytes of memory that it takes here
	leased bool  // it is absent, and somebody loads it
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

// here reads a record into s.found. With a pageKey, the value is that of the page.
func (s *source) here(ctx context.Context, key, pageKey []byte) bool {
	stalePage := s.stale && pageKey != nil   // other nodes return pages only in a transaction, which needs a majority
	needsLatest := s.fresh && pageKey == nil // a page is checked by the version of its root
	if needsLatest || s.hasMissed(key) && !stalePage || ctx.Err() != nil {
		return false
	}
	bound := s.seen.Newest(s.groupOfKey(key))
	if stalePage {
		bound = 0
	}
	return s.view(ctx, key, pageKey, bound)
}

// view reads a record or a page into s.found, once the replica here shows the index bound.
func (s *source) view(ctx context.Context, key, pageKey []byte, bound uint64) bool {
	group := s.groupOfKey(key)
	s.key = key
	s.pageKey = pageKey
	current := s.lock == nil || s.lock.isCurrent(group)
	shown := s.cfg.Replicas.View(ctx, group, key, bound, s.clock, s.look) // also lets the replica catch up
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
func (s *source) recordHere(ctx context.Context, key []byte, stamped bool) bool {
	needsCaller := s.fresh && (s.job.Observe != nil || s.job.avoidsLeases())
	if !stamped || needsCaller || s.hasMissed(key) || ctx.Err() != nil {
		return s.here(ctx, key, nil)
	}
	return s.view(ctx, key, nil, 0)
}

func (s *source) lookIn(v op.View) {
	s.found = found{now: v.Now()}
	stored, compresses := v.(ability.Compression[op.Record])
	if s.withoutValue && compresses {
		s.found.Record, _ = stored.LookupStored(s.key)
		s.found.Compressed = false
	} else {
		s.found.Record, _ = v.Lookup(s.key)
	}
	if leases, isGroup := v.(leaseReader); isGroup && s.found.Version == 0 {
		s.found.leased = leases.HasLease(s.key)
	}
	if s.pageKey != nil {
		page, _ := v.Lookup(s.pageKey)
		s.found.Value = page.Value
	}
	if s.withoutValue {
		s.found.Value = nil
	}
	if n := len(s.found.Value); n <= lru.Lasting { // larger values never move
		s.found.Value, s.found.copied = bytes.Clone(s.found.Value), n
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

func (s *source) record(ctx context.Context, key []byte, stamped bool) (found, *op.Error) {
	if s.recordHere(ctx, key, stamped) {
		return s.found.at(s.due), nil
	}
	res, prefetched := s.prefetched[string(key)]
	if !prefetched {
		res = s.ask(ctx, op.Get{Key: key, Inspect: true})
	}
	f := s.inspected(&res)
	f.copied = len(res.Value)
	return f, res.Err
}

// inspected returns the record in the result of an inspection.
func (s *source) inspected(res *op.Result) found {
	f := found{now: s.clock, Record: op.Record{
		Value: res.Value, Version: res.Version, Sticky: res.Number == op.InspectedSticky,
		Tree: res.Number == op.InspectedTree, Protected: res.Number == op.InspectedProtected || res.Number == op.InspectedTree,
	}}
	f.leased = res.Number == op.InspectedLease
	if len(res.Next) >= 8 {
		f.now = int64(binary.BigEndian.Uint64(res.Next))
	}
	f.Deadline = shifted(res.TTL, f.now)
	return f.at(s.due)
}

// page returns a page of the collection at key, if that still has the version of root. Both are read at one instant.
func (s *source) page(ctx context.Context, key []byte, root op.Record, number uint64) ([]byte, *op.Error) {
	pageKey := s.groups.Hash.PageKey(key, root, number)
	if !s.here(ctx, key, pageKey) || s.found.Version < root.Version { // the root may have come from the leader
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
