package shard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/storage"
)

// A copy is a captured state on a node's disk. A backup or a new group reads it while it is written.

const (
	// copyPart is the length of the longest part of a copy that is read at once. Longer ones would keep a processor busy for
	// milliseconds, here and where the part is compressed, and writes would wait.
	copyPart = 256 << 10
	// copyPause is the time between two looks at a copy that is being written.
	copyPause = 10 * time.Millisecond
)

// copyFiles is the data directory, see shard.Store.
type copyFiles interface {
	CreateCopy(name string) (storage.Copy, error)
	ReadCopy(name string, b []byte, offset int64) (n int, last bool, err error)
	Copies() ([]string, error)
	DropCopy(name string) error
}

// copyConfig has the dependencies of [newCopyStore].
type copyConfig struct {
	self       string
	ctx        context.Context // ends with the node
	log        *slog.Logger
	store      copyFiles
	peers      *peerClient
	background *tasks.Group
	current    func() *placement.Map
	host       *consensus.Host
}

// copyStore writes and deletes the copies on this node, and reads those on any node.
type copyStore struct {
	copyConfig

	writing sync.Map // by name: the context.CancelFunc of each copy that is being written
}

// newCopyStore returns the copies of a node.
func newCopyStore(c copyConfig) *copyStore {
	return &copyStore{copyConfig: c}
}

// write writes a state to disk in the background.
func (cs *copyStore) write(name string, state consensus.Captured) error {
	file, err := cs.store.CreateCopy(name)
	if err != nil {
		state.Release()
		return err
	}
	ctx, cancel := context.WithCancel(cs.ctx)
	cs.writing.Store(name, cancel)
	started := cs.background.Start(func() {
		defer cancel()
		defer cs.writing.Delete(name)
		defer state.Release()
		if err := cs.host.Copy(ctx, state, copySink{file, ctx.Err, func() bool { return cs.writesEarlierPart(name) }}); err != nil && ctx.Err() == nil {
			cs.log.Error("a copy of a group cannot be written; check the disk", "copy", name, "err", err)
		}
		cs.dropFinished(*cs.current()) // the split may be over
	})
	if !started {
		state.Release()
		return errors.Join(tasks.ErrClosed, file.Cancel())
	}
	return nil
}

// writesEarlierPart reports whether a copy of the same backup is being written that its reader needs before this one. If all were written
// at once, the reader would follow the first one slowly, and then read the others at full speed, which delays writes.
func (cs *copyStore) writesEarlierPart(name string) bool {
	backup, group, ok := parseBackupCopy(name)
	for other := range cs.writing.Range {
		otherBackup, otherGroup, _ := parseBackupCopy(other.(string))
		if ok && otherBackup == backup && otherGroup < group {
			return true
		}
	}
	return false
}

// discard deletes a copy, also one that is being written.
func (cs *copyStore) discard(name string) error {
	if cancel, writing := cs.writing.Load(name); writing {
		cancel.(context.CancelFunc)()
	}
	return cs.store.DropCopy(name)
}

// copySink is a copy as the target of a snapshot.
type copySink struct {
	storage.Copy
	discarded func() error
	queued    func() bool
}

func (s copySink) Queued() bool { return s.queued() }

func (copySink) ID() string { return "" }

func (s copySink) Write(b []byte) (int, error) {
	if err := s.discarded(); err != nil {
		return 0, err
	}
	return s.Copy.Write(b)
}

// savedPart is a part of a copy.
type savedPart struct {
	Bytes []byte `codec:"bytes"`
	Last  bool   `codec:"last"`
	Err   string `codec:"err"`
}

// fetch reads a part of a copy on any node.
func (cs *copyStore) fetch(ctx context.Context, o op.ReadSaved) (part savedPart, err error) {
	if o.Node == cs.self {
		return cs.read(ctx, o), nil
	}
	part.Bytes = make([]byte, 0, copyPart) // without room for all, the decoder copies the part many times
	err = cs.peers.ask(ctx, o.Node, callSaved, o, &part)
	return part, err
}

// read reads a part of a copy that is here. While the copy is being written, it waits a little for a whole part. So few parts are
// asked for.
func (cs *copyStore) read(ctx context.Context, o op.ReadSaved) savedPart {
	ctx, cancel := context.WithTimeout(ctx, consensus.CallTimeout/2)
	defer cancel()
	for part := make([]byte, 0, copyPart); ; {
		more, last, err := cs.store.ReadCopy(o.Name, part[len(part):copyPart], o.Offset+int64(len(part)))
		if errors.Is(err, fs.ErrNotExist) {
			return savedPart{Err: "the node has it no longer"}
		}
		if err != nil {
			return savedPart{Err: err.Error()}
		}
		if part = part[:len(part)+more]; last || len(part) == copyPart {
			return savedPart{Bytes: part, Last: last}
		}
		if !tasks.Pause(ctx, copyPause) {
			return savedPart{Bytes: part}
		}
	}
}

func (p savedPart) result() op.Result {
	if p.Err != "" {
		return op.Fail(op.Invalid("name", "cannot be read: %s", p.Err))
	}
	return op.Result{Value: p.Bytes, Found: p.Last}
}

// splitCopy begins the name of a copy for a split. It has the id of the change.
const splitCopy = "split-%d"

// splitCopyName returns the name of a copy for the split with the id change.
func splitCopyName(change, id uint64) string { return fmt.Sprintf(splitCopy+"-%016x", change, id) }

// backupCopyName returns the name of a group's copy. backup must have exactly one dash.
func backupCopyName(backup string, group uint64) string { return fmt.Sprintf("%s-%d", backup, group) }

// dropFinished deletes the copies for splits that are over.
func (cs *copyStore) dropFinished(m placement.Map) {
	open := func(change uint64) bool {
		return change > m.Epoch || slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Change != nil && g.Change.ID == change })
	}
	names, err := cs.store.Copies()
	for _, name := range names {
		var change uint64
		if _, other := fmt.Sscanf(name, splitCopy, &change); other == nil && !open(change) {
			err = errors.Join(err, cs.store.DropCopy(name))
		}
	}
	if err != nil {
		cs.log.Warn("copies of split groups cannot be deleted; check the disk", "err", err)
	}
}
