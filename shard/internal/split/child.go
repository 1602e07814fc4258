package split

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/copies"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// SeedRequest asks a node to create its replica of a group from a copy of the parent's state.
type SeedRequest struct {
	Group      uint64              `codec:"group"`
	Generation uint64              `codec:"generation"`
	Replicas   []placement.Replica `codec:"replicas"` // all of the group
	Index      uint64              `codec:"index"`    // the first one of the group's log
	Node       string              `codec:"node"`     // which has the copy
	Name       string              `codec:"name"`
	// Copy and Bytes describe the copy, for a replica that does not load it.
	Copy  uint64 `codec:"copy,omitempty"`
	Bytes int64  `codec:"bytes,omitempty"`
}

// EntriesRequest is the next entries of the parent's log, as an entry for that of the child. It can be empty.
type EntriesRequest struct {
	Group      uint64 `codec:"group"`
	Generation uint64 `codec:"generation"`
	Entry      []byte `codec:"entry"`
	// Leader is the node that should lead the child, if it is another one, or "".
	Leader string `codec:"leader,omitempty"`
}

// ChildStatus is the progress of a new group's replica. Every field but Received and Quarantine is zero if it does not run yet.
type ChildStatus struct {
	Copy  uint64 `codec:"copy"` // from which it began
	From  uint64 `codec:"from"` // the last index of the parent's log that it has
	Done  bool   `codec:"done"` // it has its slots
	Leads bool   `codec:"leads"`
	// Received is how many bytes of the copy have come.
	Received int64 `codec:"received"`
	// Quarantine is the reason why the replica will never run, or "".
	Quarantine string `codec:"quarantine,omitempty"`
	node       string
}

// childStatuses are the replicas of a new group, in the order of the change.
type childStatuses []ChildStatus

// incomplete reports whether a replica does not run, or has another copy than the first.
func (hs childStatuses) incomplete() bool {
	return slices.ContainsFunc(hs, func(h ChildStatus) bool { return h.Copy == 0 || h.Copy != hs[0].Copy })
}

func (hs childStatuses) leader() *ChildStatus {
	for i := range hs {
		if hs[i].Leads {
			return &hs[i]
		}
	}
	return nil
}

// Children creates this node's replicas of new groups, one at a time, and passes them their parent's entries.
type Children struct {
	Self        string
	Witness     bool
	Context     context.Context // ends with the node
	Log         *slog.Logger
	Store       consensus.Store
	Background  *tasks.Group
	MapChanged  tasks.Signal // makes the node follow the map again
	Map         func() *placement.Map
	ReplicaOf   func(id, generation uint64) *Replica
	Quarantined func(group uint64) (reason string, out bool)
	Copies      *copies.Store

	seeding  atomic.Uint64 // the generation of the replica that is being created
	received atomic.Int64  // bytes of its copy
}

// Append gives the group entries of its parent, if the replica here leads it, and tells how far it is.
func (ch *Children) Append(ctx context.Context, q EntriesRequest) ChildStatus {
	r := ch.ReplicaOf(q.Group, q.Generation)
	if r == nil {
		absent := ChildStatus{Received: ch.received.Load()}
		if ch.Store.Born(q.Group, q.Generation) { // an aborted split had the same group id
			absent.Quarantine, _ = ch.Quarantined(q.Group)
		}
		return absent
	}
	if seed := r.group.Raft.Dormant(); seed != nil {
		return ChildStatus{Copy: seed.Copy}
	}
	if len(q.Entry) > 0 && r.group.Raft.Leads() {
		if res := r.group.Raft.Do(ctx, q.Entry); res.Err != nil {
			r.group.Log.Debug("the new group does not take entries", "err", res.Err)
		}
	}
	if q.Leader != "" && r.group.Raft.Leads() && !r.group.IsCold(q.Leader) {
		if err := r.handover.To(ctx, q.Leader); err != nil {
			r.group.Log.Debug("the new group keeps its leader", "err", err)
		}
	}
	line := r.group.FSM.Lineage()
	return ChildStatus{Copy: line.Copy, From: line.From, Done: line.Follows == 0, Leads: r.group.Raft.Leads()}
}

// Seed creates the replica here in the background, if it is not there. The caller asks again until the replica runs.
func (ch *Children) Seed(s SeedRequest) ChildStatus {
	c, wanted := ch.childOf(s)
	if !wanted || ch.Store.Born(s.Group, s.Generation) {
		return ChildStatus{}
	}
	wasIdle := ch.seeding.CompareAndSwap(0, s.Generation)
	if !wasIdle {
		return ChildStatus{}
	}
	started := ch.Background.Start(func() {
		defer ch.seeding.Store(0)
		ch.received.Store(0)
		first := consensus.Seed{Group: s.Group, Generation: s.Generation, Members: consensus.Members{Voters: s.Replicas}, Index: s.Index}
		if ch.Witness || loadsNoSeed(c, ch.Self) {
			first.Dormant = &consensus.Dormancy{Copy: s.Copy, Bytes: s.Bytes}
		}
		state := &copyReader{SeedRequest: s, ctx: ch.Context, fetch: ch.fetchWhileWanted(s), received: &ch.received, grown: time.Now()}
		if err := first.Store(ch.Store, state); err != nil {
			ch.Log.Info("the first state of a new group did not arrive", "group", s.Group, "err", err)
		}
		ch.MapChanged.Send() // opens the replica, or deletes what nobody wants any more
	})
	if !started {
		ch.seeding.Store(0)
	}
	return ChildStatus{}
}

func (ch *Children) childOf(s SeedRequest) (c placement.Child, wanted bool) {
	c, found := ch.Map().Groups.Child(s.Group)
	return c, found && c.Replicas[0].Generation == s.Generation
}

// fetchWhileWanted ends a copy whose split was aborted. Otherwise the next split would wait for a leader that has died.
func (ch *Children) fetchWhileWanted(s SeedRequest) func(context.Context, clusterop.ReadSaved) (copies.Part, error) {
	return func(ctx context.Context, o clusterop.ReadSaved) (copies.Part, error) {
		if _, wanted := ch.childOf(s); !wanted {
			return copies.Part{Err: "the split was given up"}, nil
		}
		return ch.Copies.Fetch(ctx, o)
	}
}

func loadsNoSeed(child placement.Child, node string) bool {
	return slices.Contains(child.Dormant, node) || slices.Contains(child.Cold, node)
}

// copyReader reads a copy from the node that has it, also while that is being written.
type copyReader struct {
	SeedRequest
	ctx      context.Context
	fetch    func(context.Context, clusterop.ReadSaved) (copies.Part, error)
	received *atomic.Int64 // bytes, for others to see
	offset   int64
	rest     []byte
	last     bool
	grown    time.Time // when the last bytes came
}

func (r *copyReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.last {
			return 0, io.EOF
		}
		if err := r.more(); err != nil {
			return 0, err
		}
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// more gets the next bytes, or waits a little if there are none.
func (r *copyReader) more() error {
	part, err := r.fetch(r.ctx, clusterop.ReadSaved{Node: r.Node, Name: r.Name, Offset: r.offset})
	if err == nil && part.Err != "" {
		return errors.New(part.Err)
	}
	r.rest = part.Bytes
	r.last = part.Last
	r.offset += int64(len(part.Bytes))
	r.received.Store(r.offset)
	if len(part.Bytes) > 0 || part.Last {
		r.grown = time.Now()
		return nil
	}
	if time.Since(r.grown) > timing.ChangeTimeout {
		return fmt.Errorf("no more bytes come from %s: %v", r.Node, err)
	}
	if !tasks.Pause(r.ctx, copies.PollPause) {
		return r.ctx.Err()
	}
	return nil
}
