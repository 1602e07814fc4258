package shard

import (
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/storage"
)

// A leader whose disk is full refuses writes. It still takes deletes, since a smaller state may be the only way to a snapshot that fits,
// and so to a shorter log. See docs/decisions/0005-snapshots-and-digests.md.

func (w *writer) takesOnFullDisk(o op.Op) bool {
	view := func(key []byte, read func(op.View)) { w.group.fsm.View(key, w.group.now(), w.hint, read) }
	return op.Has(o, op.OnFullDisk) || w.takesDeletes() && op.AddsNothing(o, view)
}

// takesDeletes reports whether the disk has the reserve for deletes.
func (n *Node) takesDeletes() bool {
	disk, measured := n.cfg.Store.(interface{ Room() storage.Room })
	return measured && disk.Room().Deletes >= 0
}

// noSpace says which nodes have a full disk. This node has one.
func (w *writer) noSpace() string {
	if why := w.group.health.ProblemOf(w.group.id); why != "" {
		return why
	}
	return health.Problem{Cause: health.DiskFull, Nodes: []string{w.group.self}}.String()
}
