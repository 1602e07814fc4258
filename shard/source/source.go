// Package source has the interfaces between a node's replicas and its archiver. So package shard depends on no store and no client.
//
// # Invariants
//
//   - [Archiver.Attach] comes before all other calls.
//   - A [Log] shows only applied entries, and keeps them until Retain releases them or the disk is short.
package source

import (
	"context"
	"io"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
)

// PartialFlush is a reason for [Archiver.Point]: this node flushes its own groups. Masters that do so together share one clusterop.PointFlush.
const PartialFlush = "partial flush"

// Archiver is what a node needs of its archiver.
type Archiver interface {
	// Attach comes before all other calls.
	Attach(Cluster)
	// NoteMap follows each change of the cluster map, which may turn the archive on or off, or move it. It does not block.
	NoteMap()
	// Moves counts how often the location has changed since the node's start.
	Moves() int
	// Active reports whether the node has an archive now.
	Active() bool
	// Run works until ctx ends. Follow does so for one replica.
	Run(ctx context.Context)
	Follow(ctx context.Context, log Log)
	// Point adds the present instant to the archive, and returns its time. It does not wait for the store.
	Point(ctx context.Context, reason string) (time int64, err error)
	// AwaitPoint reports whether the point is stored before ctx ends.
	AwaitPoint(ctx context.Context, time int64) bool
	// Finish returns nil when the archive has all that the node has acknowledged. The node serves no clients any more.
	Finish(ctx context.Context) error
	// CheckRecipients returns why a value of archive-recipient cannot be used.
	CheckRecipients(value string) error
	// PrepareLocation returns a new value of the setting archive in its complete form, or why the nodes cannot use it. The error repeats
	// no credentials.
	PrepareLocation(ctx context.Context, value string) (location string, err error)
	// HandleCall answers [Cluster.Call].
	HandleCall(ctx context.Context, request []byte) ([]byte, error)
	// Status returns nil if the node has no archive now.
	Status() *clusterop.ArchiveStatus
}

// Cluster is the cluster as one node sees it. Times are in ms since the Unix epoch.
type Cluster interface {
	Map() placement.Map
	Now() int64
	// Leader returns "" if this node knows none, or has no replica of the group. Group 0 is the meta group.
	Leader(group uint64) string
	// Stopping reports whether this node was told to stop.
	Stopping() bool
	// Marks returns the state of all groups of a map at one instant.
	Marks(ctx context.Context, m placement.Map) ([]Mark, error)
	// Call asks the archiver of a node, which may be this one.
	Call(ctx context.Context, node string, request []byte) ([]byte, error)
}

// Mark identifies a state of a group.
type Mark struct {
	Group  uint64 `codec:"group"`
	Index  uint64 `codec:"index"`
	Digest uint64 `codec:"digest"`
	Time   int64  `codec:"time"` // of the group, at Index or just after
	Keys   int64  `codec:"keys"`
}

// Log is this node's replica of a group.
type Log interface {
	Group() uint64
	// Leads reports whether the replica leads a group of the cluster map. The context ends when that may have changed.
	Leads() (term context.Context, leads bool)
	// Confirm returns nil if the replica has all committed entries.
	Confirm(ctx context.Context) error
	// Applied returns the last applied index, and the digest there.
	Applied() (index, digest uint64)
	// DigestAt returns 0 if the index is too old.
	DigestAt(index uint64) uint64
	// Sole reports whether no other group has served any slot so far.
	Sole() bool
	StateBytes() int64

	// Fingerprint returns a hash of an applied entry, or 0 if the log begins just behind it.
	Fingerprint(index uint64) (uint64, error)
	// Entries calls visit with the applied commands behind an index, until it returns false. Of a long command, it may pass only the first
	// bytes, and a reader of the rest, which stays valid as long as the entry is retained. Otherwise rest is nil.
	Entries(after uint64, visit func(index uint64, first []byte, rest *io.LimitedReader) (more bool)) error
	// Flushes is that of raftfsm.FSM.
	Flushes(after uint64) (flushes []raftfsm.Flush, behind uint64)
	// Retain keeps the entries from an index on, as long as the disk allows. At first, all are kept.
	Retain(index uint64)
	// DiskPressure signals that the disk may soon need the room of the retained entries.
	DiskPressure() <-chan struct{}

	// AppendBlank returns when an entry without commands is applied.
	AppendBlank(ctx context.Context) error
	// TakeSnapshot starts one, if that is possible now.
	TakeSnapshot()
	// OpenSnapshot opens the newest one. Without any, it returns an empty one at index 0.
	OpenSnapshot() (Snapshot, error)
}

// Snapshot is a state on disk. It stays readable when a newer one replaces it.
type Snapshot struct {
	io.ReadCloser
	Index uint64
	Bytes int64
}
