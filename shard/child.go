package shard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// This is the part of a new group's nodes in a split, see split.go.

// seeding asks a node to create its replica of a group from a copy of the parent's state.
type seeding struct {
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

// inheritance is the next entries of the parent's log, as an entry for that of the child. It can be empty.
type inheritance struct {
	Group      uint64 `codec:"group"`
	Generation uint64 `codec:"generation"`
	Entry      []byte `codec:"entry"`
	// Leader is the node that should lead the child, if it is another one, or "".
	Leader string `codec:"leader,omitempty"`
}

// childReplica is what a replica of a new group has. All but Received and Quarantine is zero if it does not run yet.
type childReplica struct {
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

// childReplicas are the replicas of a new group, in the order of the change.
type childReplicas []childReplica

// incomplete reports whether a replica does not run, or has another copy than the first.
func (hs childReplicas) incomplete() bool {
	return slices.ContainsFunc(hs, func(h childReplica) bool { return h.Copy == 0 || h.Copy != hs[0].Copy })
}

func (hs childReplicas) leader() *childReplica {
	for i := range hs {
		if hs[i].Leads {
			return &hs[i]
		}
	}
	return nil
}

// childConfig has the dependencies of [newChildHost].
type childConfig struct {
	self        string
	witness     bool
	ctx         context.Context // ends with the node
	log         *slog.Logger
	store       consensus.Store
	background  *tasks.Group
	news        tasks.Signal // makes the node follow the map again
	current     func() *placement.Map
	replicaOf   func(id, generation uint64) *splitReplica
	quarantined func(group uint64) (reason string, out bool)
	copies      *copyStore
}

// childHost creates this node's replicas of new groups, one at a time, and passes them their parent's entries.
type childHost struct {
	childConfig

	seeding  atomic.Uint64 // the generation of the replica that is being created
	received atomic.Int64  // bytes of its copy
}

// newChildHost returns the part of a node that takes replicas of new groups.
func newChildHost(c childConfig) *childHost {
	return &childHost{childConfig: c}
}

// inherit gives the group entries of its parent, if the replica here leads it, and tells how far it is.
func (ch *childHost) inherit(ctx context.Context, q inheritance) childReplica {
	r := ch.replicaOf(q.Group, q.Generation)
	if r == nil {
		absent := childReplica{Received: ch.received.Load()}
		if ch.store.Born(q.Group, q.Generation) { // an aborted split had the same group id
			absent.Quarantine, _ = ch.quarantined(q.Group)
		}
		return absent
	}
	if seed := r.group.replica.Dormant(); seed != nil {
		return childReplica{Copy: seed.Copy}
	}
	if len(q.Entry) > 0 && r.group.replica.Leads() {
		if res := r.group.replica.Do(ctx, q.Entry); res.Err != nil {
			r.group.log.Debug("the new group does not take entries", "err", res.Err)
		}
	}
	if q.Leader != "" && r.group.replica.Leads() && !r.group.isCold(q.Leader) {
		if err := r.handover.handOverTo(ctx, q.Leader); err != nil {
			r.group.log.Debug("the new group keeps its leader", "err", err)
		}
	}
	line := r.group.fsm.Lineage()
	return childReplica{Copy: line.Copy, From: line.From, Done: line.Follows == 0, Leads: r.group.replica.Leads()}
}

// seed creates the replica here in the background, if it is not there. The caller asks again until the replica runs.
func (ch *childHost) seed(s seeding) childReplica {
	c, wanted := ch.childOf(s)
	if !wanted || ch.store.Born(s.Group, s.Generation) || !ch.seeding.CompareAndSwap(0, s.Generation) {
		return childReplica{}
	}
	started := ch.background.Start(func() {
		defer ch.seeding.Store(0)
		ch.received.Store(0)
		first := consensus.Seed{Group: s.Group, Generation: s.Generation, Members: consensus.Members{Voters: s.Replicas}, Index: s.Index}
		if ch.witness || loadsNoSeed(c, ch.self) {
			first.Dormant = &consensus.Dormancy{Copy: s.Copy, Bytes: s.Bytes}
		}
		state := &copyReader{seeding: s, ctx: ch.ctx, fetch: ch.fetchWhileWanted(s), received: &ch.received, grown: time.Now()}
		if err := first.Store(ch.store, state); err != nil {
			ch.log.Info("the first state of a new group did not arrive", "group", s.Group, "err", err)
		}
		ch.news.Send() // opens the replica, or deletes what nobody wants any more
	})
	if !started {
		ch.seeding.Store(0)
	}
	return childReplica{}
}

func (ch *childHost) childOf(s seeding) (c placement.Child, wanted bool) {
	c, found := ch.current().Child(s.Group)
	return c, found && c.Replicas[0].Generation == s.Generation
}

// fetchWhileWanted ends a copy whose split was given up. Otherwise the next split would wait for a leader that has died.
func (ch *childHost) fetchWhileWanted(s seeding) func(context.Context, op.ReadSaved) (savedPart, error) {
	return func(ctx context.Context, o op.ReadSaved) (savedPart, error) {
		if _, wanted := ch.childOf(s); !wanted {
			return savedPart{Err: "the split was given up"}, nil
		}
		return ch.copies.fetch(ctx, o)
	}
}

func loadsNoSeed(child placement.Child, node string) bool {
	return slices.Contains(child.Dormant, node) || slices.Contains(child.Cold, node)
}

// copyReader reads a copy from the node that has it, also while that is being written.
type copyReader struct {
	seeding
	ctx      context.Context
	fetch    func(context.Context, op.ReadSaved) (savedPart, error)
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
	part, err := r.fetch(r.ctx, op.ReadSaved{Node: r.Node, Name: r.Name, Offset: r.offset})
	if err == nil && part.Err != "" {
		return errors.New(part.Err)
	}
	r.rest, r.last = part.Bytes, part.Last
	r.offset += int64(len(part.Bytes))
	r.received.Store(r.offset)
	if len(part.Bytes) > 0 || part.Last {
		r.grown = time.Now()
		return nil
	}
	if time.Since(r.grown) > timing.ChangeTimeout {
		return fmt.Errorf("no more bytes come from %s: %v", r.Node, err)
	}
	if !tasks.Pause(r.ctx, copyPause) {
		return r.ctx.Err()
	}
	return nil
}
