package copies

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/storage"
)

const (
	// partSize is the length of the longest part of a copy that is read at once. Longer ones would keep a processor busy for
	// milliseconds, here and where the part is compressed, and writes would wait.
	partSize = 256 << 10
	// PollPause is the time between two looks at a copy that is being written.
	PollPause = 10 * time.Millisecond
)

// Files is the data directory, see shard.Store.
type Files interface {
	CreateCopy(name string) (storage.Copy, error)
	ReadCopy(name string, b []byte, offset int64) (n int, last bool, err error)
	Copies() ([]string, error)
	DropCopy(name string) error
}

// Store writes and deletes the copies on this node, and reads those on any node.
type Store struct {
	Self       string
	Context    context.Context // ends with the node
	Log        *slog.Logger
	Files      Files
	Peers      *peercall.Client
	Background *tasks.Group
	Map        func() *placement.Map
	Host       *consensus.Host

	writing sync.Map // by name: the context.CancelFunc of each copy that is being written
}

// Write writes a state to disk in the background.
func (s *Store) Write(name string, state consensus.Captured) error {
	file, err := s.Files.CreateCopy(name)
	if err != nil {
		state.Release()
		return err
	}
	ctx, cancel := context.WithCancel(s.Context)
	s.writing.Store(name, cancel)
	started := s.Background.Start(func() {
		defer cancel()
		defer s.writing.Delete(name)
		defer state.Release()
		if err := s.Host.Copy(ctx, state, sink{file, ctx.Err, func() bool { return s.writesEarlierPart(name) }}); err != nil && ctx.Err() == nil {
			s.Log.Error("a copy of a group cannot be written; check the disk", "copy", name, "err", err)
		}
		s.DropFinished(*s.Map()) // the split may be over
	})
	if !started {
		state.Release()
		return errors.Join(tasks.ErrClosed, file.Cancel())
	}
	return nil
}

// writesEarlierPart reports whether a copy of the same backup is being written that its reader needs before this one. If all were written
// at once, the reader would follow the first one slowly, and then read the others at full speed, which delays writes.
func (s *Store) writesEarlierPart(name string) bool {
	backup, group, ok := parseBackupName(name)
	for other := range s.writing.Range {
		otherBackup, otherGroup, _ := parseBackupName(other.(string))
		if ok && otherBackup == backup && otherGroup < group {
			return true
		}
	}
	return false
}

// Discard deletes a copy, also one that is being written.
func (s *Store) Discard(name string) error {
	if cancel, writing := s.writing.Load(name); writing {
		cancel.(context.CancelFunc)()
	}
	return s.Files.DropCopy(name)
}

// sink is a copy as the target of a snapshot.
type sink struct {
	storage.Copy
	discarded func() error
	queued    func() bool
}

func (s sink) Queued() bool { return s.queued() }

func (sink) ID() string { return "" }

func (s sink) Write(b []byte) (int, error) {
	if err := s.discarded(); err != nil {
		return 0, err
	}
	return s.Copy.Write(b)
}

// Part is a part of a copy.
type Part struct {
	Bytes []byte `codec:"bytes"`
	Last  bool   `codec:"last"`
	Err   string `codec:"err"`
}

// Fetch reads a part of a copy on any node.
func (s *Store) Fetch(ctx context.Context, o clusterop.ReadSaved) (part Part, err error) {
	if o.Node == s.Self {
		return s.Read(ctx, o), nil
	}
	part.Bytes = make([]byte, 0, partSize) // without room for all, the decoder copies the part many times
	err = s.Peers.Ask(ctx, o.Node, peercall.ReadCopy, o, &part)
	return part, err
}

// Read reads a part of a copy that is here. While the copy is being written, it waits a little for a whole part. So few parts are
// asked for.
func (s *Store) Read(ctx context.Context, o clusterop.ReadSaved) Part {
	ctx, cancel := context.WithTimeout(ctx, consensus.CallTimeout/2)
	defer cancel()
	for part := make([]byte, 0, partSize); ; {
		more, last, err := s.Files.ReadCopy(o.Name, part[len(part):partSize], o.Offset+int64(len(part)))
		if errors.Is(err, fs.ErrNotExist) {
			return Part{Err: "the node has it no longer"}
		}
		if err != nil {
			return Part{Err: err.Error()}
		}
		part = part[:len(part)+more]
		if last || len(part) == partSize {
			return Part{Bytes: part, Last: last}
		}
		if !tasks.Pause(ctx, PollPause) {
			return Part{Bytes: part}
		}
	}
}

// Result returns the part as the answer to clusterop.ReadSaved.
func (p Part) Result() op.Result {
	if p.Err != "" {
		return op.Fail(op.Invalid("name", "cannot be read: %s", p.Err))
	}
	return op.Result{Value: p.Bytes, Found: p.Last}
}

// splitPrefix begins the name of a copy for a split. It has the id of the change.
const splitPrefix = "split-%d"

// SplitName returns the name of a copy for the split with the id change.
func SplitName(change, id uint64) string { return fmt.Sprintf(splitPrefix+"-%016x", change, id) }

// BackupName returns the name of a group's copy. backup must have exactly one dash.
func BackupName(backup string, group uint64) string { return fmt.Sprintf("%s-%d", backup, group) }

// DropFinished deletes the copies for splits that are over.
func (s *Store) DropFinished(m placement.Map) {
	open := func(change uint64) bool {
		return change > m.Epoch || slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Change != nil && g.Change.ID == change })
	}
	names, err := s.Files.Copies()
	for _, name := range names {
		var change uint64
		if _, other := fmt.Sscanf(name, splitPrefix, &change); other == nil && !open(change) {
			err = errors.Join(err, s.Files.DropCopy(name))
		}
	}
	if err != nil {
		s.Log.Warn("copies of split groups cannot be deleted; check the disk", "err", err)
	}
}

// parseBackupName reads a name from BackupName. It returns false for that of another copy.
func parseBackupName(name string) (backup string, group uint64, ok bool) {
	if strings.Count(name, "-") != 2 {
		return "", 0, false
	}
	end := strings.LastIndexByte(name, '-')
	group, err := strconv.ParseUint(name[end+1:], 10, 64)
	return name[:end], group, err == nil
}
