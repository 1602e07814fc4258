package keyspace

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// The slots of the groups alternate, so a scan changes its group hundreds of times. It must not ask a leader each time. It asks all
// groups once, at the same time, for the index that shows all acknowledged writes. Under a lease, that takes no round trip. Then it reads
// at level Session from that index on.

// reader chooses the level for each read of a scan.
type reader struct {
	cluster *caller.Caller
	opts    caller.Options         // of the client
	wanted  func(slot uint16) bool // nil: all
	indexes map[uint64]*readIndex  // by group; nil before the first read
}

// readIndex is the answer of one group.
type readIndex struct {
	done      chan struct{}
	index     uint64 // 0 if the group has not told it
	cancelled bool   // the context of the question has ended
}

// optionsFor returns the options for a read of a slot. It waits only for the group of that slot.
func (r *reader) optionsFor(ctx context.Context, slot uint16) caller.Options {
	if level := r.cluster.Served(r.opts.Level); level != op.Fresh && level != op.Linearizable {
		return r.opts
	}
	if r.indexes == nil {
		r.askGroups(ctx)
	}
	group := r.cluster.Map().GroupOf(slot)
	answer := r.indexes[group]
	if answer == nil { // a split has made the group since, or only a part of it is wanted
		return r.opts
	}
	<-answer.done
	if answer.index == 0 && answer.cancelled && ctx.Err() == nil { // each step of a flush has its own context
		answer = r.askGroup(ctx, group, slot)
		<-answer.done
	}
	if answer.index == 0 {
		return r.opts
	}
	opts := r.opts.At(op.Session)
	opts.Seen = new(caller.Seen)
	opts.Seen.Note(group, answer.index)
	return opts
}

// noteSeen adds the result of a read with opts to the session of the client.
func (r *reader) noteSeen(opts caller.Options) {
	if r.opts.Seen != nil && opts.Seen != r.opts.Seen {
		r.opts.Seen.Join(opts.Seen)
	}
}

// askGroups starts a question to each group. The questions end with ctx.
func (r *reader) askGroups(ctx context.Context) {
	r.indexes = map[uint64]*readIndex{}
	for group, slot := range r.cluster.GroupSlots() {
		if r.wanted == nil || r.wanted(slot) {
			r.askGroup(ctx, group, slot)
		}
	}
}

func (r *reader) askGroup(ctx context.Context, group uint64, slot uint16) *readIndex {
	answer := &readIndex{done: make(chan struct{})}
	r.indexes[group] = answer
	go func() {
		defer close(answer.done)
		answer.index = r.askIndex(ctx, group, slot)
		answer.cancelled = ctx.Err() != nil
	}()
	return answer
}

// askIndex scans one key. A replica answers any scan of the latest state only if its whole group is current.
func (r *reader) askIndex(ctx context.Context, group uint64, slot uint16) uint64 {
	ctx, stale := caller.TrackStale(ctx)
	opts := caller.Options{User: access.System, Level: r.opts.Level, Seen: new(caller.Seen)}
	res := r.cluster.Scan(ctx, op.Scan{Cursor: op.ScanCursor(slot, nil), Last: slot, Limit: 1}, opts)
	if res.Err != nil || stale() {
		return 0
	}
	return opts.Seen.Newest(group)
}
