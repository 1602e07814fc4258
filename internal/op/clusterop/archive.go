package clusterop

import "github.com/ringraft/ringraft/internal/op"

// RestorePoint adds the present instant to the cluster's archive. Number: its time, in ms since the Unix epoch, or 0 if the cluster has
// no archive. Found: the archive has it already. Otherwise it is uploaded when the store allows. See docs/decisions/0103-archive.md.
type RestorePoint struct {
	Reason string // PointRequested, PointReplace, PointUndo or PointBase
	// Note says what an undo changes. It goes into the events of the cluster.
	Note string
}

// The reasons for restore points. They are part of the archive's format.
const (
	PointPeriodic  = "periodic"
	PointRequested = "requested"
	PointFlush     = "flush"
	PointRestore   = "restore"
	PointReplace   = "replace" // an import that deletes keys
	PointUndo      = "undo"
)

// PointBase asks all groups for a new base, in place of a point. Number: the time from which on a base is new. See
// [ArchiveStatus.OldestBase].
const PointBase = "base"

// maxPointNote is the length of the longest note, in bytes.
const maxPointNote = 1024

func (RestorePoint) Code() op.Code { return op.CodeRestorePoint }

func (o RestorePoint) Check(op.Limits) *op.Error {
	switch {
	case o.Reason != PointRequested && o.Reason != PointReplace && o.Reason != PointUndo && o.Reason != PointBase:
		return op.Invalid("reason", "must be %s, %s, %s or %s", PointRequested, PointReplace, PointUndo, PointBase)
	case len(o.Note) > maxPointNote:
		return op.Invalid("note", "has %d bytes; the limit is %d", len(o.Note), maxPointNote)
	}
	return nil
}

func (o RestorePoint) AppendTo(b []byte) []byte {
	return op.AppendString(op.AppendString(b, o.Reason), o.Note)
}

func decodeRestorePoint(r *op.Decoder) op.Op {
	return RestorePoint{Reason: string(r.Bytes("reason")), Note: string(r.Bytes("note"))}
}

// ArchiveStatus is what a node knows of the cluster's archive. Times are in ms since the Unix epoch.
type ArchiveStatus struct {
	Location string `codec:"location"` // a URL without secrets, or a directory
	Started  int64  `codec:"started"`  // when the node began to archive
	// Newest is the time of the newest restore point, or 0 if the node has heard of none since it started.
	Newest int64 `codec:"newest,omitempty"`
	// Problem says why uploads of this node fail now, or is "".
	Problem  string `codec:"problem,omitempty"`
	Uploaded int64  `codec:"uploaded,omitempty"` // bytes, since Started
	Failures int64  `codec:"failures,omitempty"` // since Started
	Gaps     int64  `codec:"gaps,omitempty"`     // how often a group's log could not be continued, since Started

	// LastGap is when the newest gap ended that the node knows of.
	LastGap int64 `codec:"last_gap,omitempty"`
	// Unshared says that the node does not find the archive at its location into which the leader of the meta group writes.
	Unshared bool `codec:"unshared,omitempty"`
	// Stored is the log time of the last restore point that this node has stored. A reader finds by it whether it has an old copy.
	Stored int64 `codec:"stored,omitempty"`
	// Leads is for how many groups the node uploads. Each has a base of the time OldestBase, or a later one.
	Leads      int   `codec:"leads,omitempty"`
	OldestBase int64 `codec:"oldest_base,omitempty"`

	// Lag is how many ms of writes the archive may lack, while this node uploads the log of the only group.
	Lag int64 `codec:"lag,omitempty"`
}
