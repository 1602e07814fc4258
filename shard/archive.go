package shard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/archiver/source"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// This file connects a node with its archiver. See docs/decisions/0103-archive.md.

const (
	// retainedLog is how many bytes of entries all replicas of a node keep for an archive that is behind. A replica with a larger
	// state keeps as much as that.
	retainedLog = 1 << 30
	// logBetweenSnapshots is about how many bytes a small state's log grows until the next snapshot.
	logBetweenSnapshots = 256 << 20
	// pointPatience is how long a client waits for the upload of its restore point.
	pointPatience = 2 * time.Second
)

var errNoArchiver = errors.New("the node has no archiver")

// archivingConfig has the dependencies of [newArchiving].
type archivingConfig struct {
	archiver  source.Archiver // nil if the node can have no archive
	self      string
	log       *slog.Logger
	freeDisk  func() (bytes int64, known bool)
	peers     *peerClient
	backups   *backups
	clock     func() int64
	current   func() *placement.Map
	leader    func(group uint64) string
	stopping  func() bool
	changeMap func(context.Context, meta.Command) meta.Result
}

// archiving serves restore points. It implements [source.Cluster].
type archiving struct {
	archivingConfig
}

// newArchiving attaches the archiver to the node.
func newArchiving(c archivingConfig) *archiving {
	ar := &archiving{archivingConfig: c}
	if c.archiver != nil {
		c.archiver.Attach(ar)
	}
	return ar
}

func (ar *archiving) Map() placement.Map         { return *ar.current() }
func (ar *archiving) Now() int64                 { return ar.clock() }
func (ar *archiving) Stopping() bool             { return ar.stopping() }
func (ar *archiving) Leader(group uint64) string { return ar.leader(group) }

func (ar *archiving) Marks(ctx context.Context, m placement.Map) ([]source.Mark, error) {
	return ar.backups.marks(ctx, m)
}

func (ar *archiving) Call(ctx context.Context, node string, request []byte) ([]byte, error) {
	if node == ar.self {
		return ar.handleCall(ctx, request)
	}
	return ar.peers.Call(ctx, node, append([]byte{byte(callArchive)}, request...))
}

func (ar *archiving) handleCall(ctx context.Context, request []byte) ([]byte, error) {
	if ar.archiver == nil {
		return nil, errNoArchiver
	}
	return ar.archiver.HandleCall(ctx, request)
}

// active reports whether the node has an archive now.
func (ar *archiving) active() bool { return ar.archiver != nil && ar.archiver.Active() }

func (ar *archiving) noteMap() {
	if ar.archiver != nil {
		ar.archiver.NoteMap()
	}
}

// status returns nil if the node has no archive.
func (ar *archiving) status() *op.ArchiveStatus {
	if ar.archiver == nil {
		return nil
	}
	return ar.archiver.Status()
}

// follow archives a group in a task of uploads, until the replica stops.
func (ar *archiving) follow(g *group, uploads *tasks.Group) {
	if ar.archiver != nil {
		log := archiveLog{g, g.fsm.Restored()}
		uploads.Start(func() { ar.archiver.Follow(g.ctx, log) })
	}
}

// awaitUploads waits for uploads that were cancelled, but not for ever: a call to a network file system can hang.
func awaitUploads(uploads *tasks.Group, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), consensus.WriteTimeout)
	defer cancel()
	if err := uploads.Close(ctx); err != nil {
		log.Warn("an access to the archive hangs, and is abandoned; check its file system")
	}
}

// retention returns consensus.Config.Retention for a replica.
func (ar *archiving) retention(stateBytes func() int64) func() int64 {
	if ar.archiver == nil {
		return nil
	}
	return func() int64 {
		free, known := ar.freeDisk()
		if !known {
			free = 2 * retainedLog
		}
		return retainedBytes(stateBytes(), free, len(ar.current().Replicas(ar.self)))
	}
}

// retainedBytes leaves each replica the disk space for its next snapshot, and for the log until then.
func retainedBytes(state, free int64, replicas int) int64 {
	n := int64(max(replicas, 1))
	spare := free/n - state - max(state, min(logBetweenSnapshots, retainedLog/n))
	return min(max(state, retainedLog/n), spare)
}

// pointBefore adds a restore point before a flush or a restore. These go ahead without it.
func (ar *archiving) pointBefore(ctx context.Context, reason string) {
	if !ar.active() {
		return
	}
	if _, err := ar.archiver.Point(ctx, reason); err != nil {
		ar.log.Warn("the archive gets no restore point just before this change; use an earlier one", "change", reason, "err", err)
	}
}

func (ar *archiving) pointBeforeFlush(ctx context.Context, o op.BeginFlush) {
	reason := op.PointFlush
	if strings.HasSuffix(o.Command, op.AtOneMaster) {
		reason = source.PartialFlush
	}
	ar.pointBefore(ctx, reason)
}

// servePoint answers a client.
func (ar *archiving) servePoint(ctx context.Context, o op.RestorePoint, user string) (res op.Result) {
	if o.Reason == op.PointBase {
		return ar.requestBase(ctx)
	}
	active := ar.active()
	if active {
		var err error
		res.Number, err = ar.archiver.Point(ctx, o.Reason)
		if err != nil {
			return op.Fail(op.Unavailable("no restore point can be marked now: %v", err))
		}
	}
	if o.Reason == op.PointUndo {
		logged := ar.changeMap(ctx, meta.Command{Undo: &meta.Undo{User: cmp.Or(user, "default"), Note: o.Note}})
		res.Err = logged.Err()
	}
	if active && res.Err == nil {
		ctx, cancel := context.WithTimeout(ctx, pointPatience)
		defer cancel()
		res.Found = ar.archiver.AwaitPoint(ctx, res.Number)
	}
	res.Number = meta.WallTimeOfLog(ar.current(), res.Number)
	return res
}

// requestBase answers op.PointBase.
func (ar *archiving) requestBase(ctx context.Context) op.Result {
	switch {
	case !ar.active():
		return op.Result{}
	case !compat.At(ar.current().FeatureLevel).Transfers:
		return op.Fail(op.Invalid("base", "needs feature level %d: update all nodes, then run ringraft cluster upgrade", op.Transfers))
	}
	changed := ar.changeMap(ctx, meta.Command{Base: true})
	if changed.Err() != nil {
		return op.Fail(changed.Err())
	}
	if !ar.awaitEpoch(ctx, changed.Epoch) {
		return op.Fail(op.Unavailable("this node does not know of the request yet"))
	}
	m := ar.current()
	return op.Result{Number: meta.WallTimeOfLog(m, m.Archive.BaseAfter)}
}

// checkRecipients refuses keys that no node could use, before they reach the log of the meta group.
func (ar *archiving) checkRecipients(value string) *op.Error {
	if ar.archiver == nil {
		return op.Invalid(placement.ArchiveRecipientSetting, "has no use: %v", errNoArchiver)
	}
	if err := ar.archiver.CheckRecipients(value); err != nil {
		return op.Invalid(placement.ArchiveRecipientSetting, "is refused: %v", err)
	}
	return nil
}

// move turns the archive on or off, or moves it. The old location gets a last restore point, if it works. It returns when this node obeys.
// changeOnce must not wait for a leader, since another move could come in between.
func (ar *archiving) move(ctx context.Context, value string, changeOnce func(context.Context, meta.Command) meta.Result) op.Result {
	if ar.archiver == nil {
		return op.Fail(op.Invalid(placement.ArchiveSetting, "has no use: %v", errNoArchiver))
	}
	moves := ar.archiver.Moves()
	location, err := ar.prepareLocation(ctx, value)
	if err != nil {
		return op.Fail(err)
	}
	old := ar.status()
	complete := true
	if old != nil && old.Location != location {
		complete = ar.storeLastPoint(ctx)
	}

	// The preparation can take seconds. A request that its sender has given up must not undo a later one.
	if ar.archiver.Moves() != moves && ar.current().Archive.Location != location {
		return op.Fail(op.Invalid(placement.ArchiveSetting, "was changed by another request meanwhile: check it, and try again"))
	}
	changed := changeOnce(ctx, meta.Command{Setting: &meta.Setting{Name: placement.ArchiveSetting, Value: location}})
	if changed.Err() != nil {
		return changed.OpResult()
	}
	if !complete {
		ar.log.Warn("the old location of the archive has no last restore point, and may lack the latest writes")
	}
	ar.awaitEpoch(ctx, changed.Epoch) // the change is made either way
	return changed.OpResult()
}

// prepareLocation returns the value of the setting archive that goes into the map.
func (ar *archiving) prepareLocation(ctx context.Context, value string) (location string, _ *op.Error) {
	if _, err := ar.current().WithSetting(placement.ArchiveSetting, value); err != nil {
		return "", meta.Refusal(err)
	}
	if value == placement.NoArchive {
		return value, nil
	}
	location, err := ar.archiver.PrepareLocation(ctx, value)
	if err != nil {
		return "", op.Invalid(placement.ArchiveSetting, "is refused: %v", err)
	}
	return location, nil
}

func (ar *archiving) storeLastPoint(ctx context.Context) (stored bool) {
	ctx, cancel := context.WithTimeout(ctx, pointPatience)
	defer cancel()
	point, err := ar.archiver.Point(ctx, op.PointRequested)
	return err == nil && ar.archiver.AwaitPoint(ctx, point)
}

// awaitEpoch reports whether this node knows a change of the map before ctx ends.
func (ar *archiving) awaitEpoch(ctx context.Context, epoch uint64) bool {
	for ar.current().Epoch < epoch {
		if !tasks.Pause(ctx, timing.PollPause) {
			return false
		}
	}
	return true
}

// FinishArchive returns nil when the archive has all writes that the node has acknowledged, or if there is no archive. Call it after
// [Node.Drain], when the node serves no clients any more.
func (n *Node) FinishArchive(ctx context.Context) error {
	if n.cfg.Archiver == nil || n.meta.Load() == nil || n.MapEpoch() == 0 {
		return nil
	}
	return n.cfg.Archiver.Finish(ctx)
}

// AwaitsRestore reports whether the cluster refuses clients until it is restored.
func (n *Node) AwaitsRestore() bool { return n.cluster.current().Archive.AwaitsRestore }

// errAwaitsRestore is the answer to clients meanwhile.
func errAwaitsRestore() *op.Error {
	return op.Unavailable("%s", health.Problem{Cause: health.AwaitsRestore})
}

// mustAwaitRestore reports whether an operation reads or writes records, and is no part of a restore.
func mustAwaitRestore(o op.Op) bool {
	switch o.Code() {
	case op.CodeRefill, op.CodeOpenSession, op.CodeOpenSessionFor, op.CodeCloseSession:
		return false
	}
	class := op.SpecOf(o.Code()).Class
	return class == op.ClassRead || class == op.ClassWrite
}
