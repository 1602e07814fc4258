package splitmodel

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// This model is about the memory of a full node during a split. The node has room for two halves. Its replica of the child is dormant:
// it stores the log, and has no records in memory. Another node, the host, has room for all that the child begins with.

// size is how many halves of the parent a state or a snapshot has.
type size uint8

const (
	nothing size = iota
	half
	whole
)

// replica is what one replica has in memory, and in its newest snapshot.
type replica struct{ memory, snapshot size }

// roomState is the state of the full node and the host.
type roomState struct {
	cut                 bool // the slots have left the parent
	parent, child, host replica
	dormant             bool // the child on the full node
	read                bool // that replica has answered a read while it was dormant
	hostCompacted       bool // the host's log no longer has all entries
	hostLost            bool // for good
	lent                bool // the parent on the full node is dormant
}

// roomModel is the protocol, or one that breaks a rule.
type roomModel struct{ fault roomFault }

type roomFault int

const (
	noRoomFault roomFault = iota
	wakesBeforeShedding
	wakesBeforeParentSnapshot
	sendsWholeSnapshot
	compactsBeforeShedding
	loadsSeedAtStart
	readsWhileDormant
	loadsBesideParent
	forgetsLoan
	reclaimsBeforeChildSnapshot
)

func (roomModel) Start() roomState {
	return roomState{parent: replica{whole, whole}, child: replica{nothing, whole}, host: replica{whole, whole}, dormant: true}
}

func (m roomModel) Steps(s roomState, take func(roomState, string)) {
	step := func(allowed bool, what string, change func(next *roomState)) {
		if allowed {
			next := s
			change(&next)
			take(next, what)
		}
	}
	step(!s.cut, "the slots leave the parent", func(next *roomState) { next.cut = true })
	step(s.cut && !s.lent, "the parent removes the child's records", func(next *roomState) { next.parent.memory = half })
	step(s.cut, "the host removes the parent's records", func(next *roomState) { next.host.memory = half })
	step(!s.lent, "the parent takes a snapshot", func(next *roomState) { next.parent.snapshot = s.parent.memory })
	step(s.host.memory == half || m.fault == compactsBeforeShedding, "the host takes a snapshot", func(next *roomState) {
		next.host.snapshot = s.host.memory
		next.hostCompacted = true
	})
	step(m.sends(s) && m.wakes(s), "the dormant replica installs the host's snapshot", func(next *roomState) {
		next.child = replica{s.host.snapshot, s.host.snapshot}
		next.dormant = false
	})
	step(s.dormant && m.fault == readsWhileDormant, "the dormant replica answers a read", func(next *roomState) { next.read = true })
	step(true, "the host restarts", func(next *roomState) { next.host.memory = s.host.snapshot })
	step(true, "the full node restarts", func(next *roomState) {
		if !s.lent || m.fault == forgetsLoan {
			next.parent.memory = s.parent.snapshot
		}
		if !s.dormant || m.fault == loadsSeedAtStart {
			next.child.memory = s.child.snapshot
		}
	})
	m.stepsWithoutHost(s, step)
}

func (m roomModel) stepsWithoutHost(s roomState, step func(bool, string, func(*roomState))) {
	step(s.cut, "the host dies", func(next *roomState) { next.hostLost = true })
	step(s.dormant && s.parent == replica{half, half}, "the parent lends its memory", func(next *roomState) {
		next.parent.memory = nothing
		next.lent = true
	})
	step(s.dormant && (s.lent || m.fault == loadsBesideParent), "the child loads its seed", func(next *roomState) {
		next.child.memory = s.child.snapshot
		next.dormant = false
	})
	step(!s.dormant, "the child removes the parent's records", func(next *roomState) { next.child.memory = half })
	step(s.child.memory == half, "the child takes a snapshot", func(next *roomState) { next.child.snapshot = half })
	shrunk := s.child.memory == half && (s.child.snapshot == half || m.fault == reclaimsBeforeChildSnapshot)
	step(s.lent && shrunk, "the parent loads its snapshot", func(next *roomState) {
		next.parent.memory = s.parent.snapshot
		next.lent = false
	})
}

// sends reports whether the host may send its snapshot: on request, or because the dormant replica lacks entries that the log has dropped.
func (m roomModel) sends(s roomState) bool {
	return s.dormant && !s.hostLost && (s.host.snapshot == half || s.hostCompacted || m.fault == sendsWholeSnapshot)
}

// wakes reports whether the full node accepts a snapshot for its dormant replica.
func (m roomModel) wakes(s roomState) bool {
	switch m.fault {
	case wakesBeforeShedding:
		return s.cut
	case wakesBeforeParentSnapshot:
		return s.parent.memory == half
	}
	return s.lent || s.parent == replica{half, half}
}

func (roomModel) Wrong(s roomState) string {
	halves := s.parent.memory + s.child.memory
	switch {
	case halves > whole:
		return fmt.Sprintf("the full node holds %d halves", halves)
	case s.read:
		return "a replica without records has answered a read"
	}
	return ""
}

// Ended reports whether the full node holds both halves.
func (roomModel) Ended(s roomState) bool { return s.parent.memory == half && s.child.memory == half }

// TestAFullNodeNeverHoldsMoreThanTheParent, also after a restart, and it gets both halves in the end. If a rule is broken, the search notices.
func TestAFullNodeNeverHoldsMoreThanTheParent(t *testing.T) {
	t.Parallel()
	for fault, what := range map[roomFault]string{
		noRoomFault:                 "the protocol",
		wakesBeforeShedding:         "the replica wakes while the parent has all records",
		wakesBeforeParentSnapshot:   "the replica wakes while the parent's snapshot has all records",
		sendsWholeSnapshot:          "the host sends the snapshot that it began with",
		compactsBeforeShedding:      "the host takes a snapshot while it has all records",
		loadsSeedAtStart:            "a dormant replica loads its snapshot after a restart",
		readsWhileDormant:           "a dormant replica answers reads",
		loadsBesideParent:           "the child loads its seed beside the parent",
		forgetsLoan:                 "a parent that has lent its memory loads its snapshot after a restart",
		reclaimsBeforeChildSnapshot: "the parent wakes while the child's snapshot has all records",
	} {
		r := search.Run(roomModel{fault}, most)
		found := r.Wrong != ""
		if found != (fault != noRoomFault) {
			t.Errorf("%s: %v", what, r)
		}
	}
}
