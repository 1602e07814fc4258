package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/dirsync"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/internal/sys/writeback"
	"github.com/ringraft/ringraft/server/transfer/backup"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

const (
	snapshotTime = "20060102T150405Z" // begins the names of files of --every
	snapshotEnd  = ".ringraft"        // of the names of files of --every
	partEnd      = ".part"            // of the name of a file until it is complete
)

func saveSnapshots(ctx context.Context, cmd *console.Invocation, args []string) error {
	every, keep, resume := cmd.CLI.Duration("every"), cmd.Int("keep-files", 1, 100_000), cmd.CLI.Bool("resume")
	if cmd.CLI.IsSet("every") && every < time.Second {
		cmd.Reject(console.Usagef("--every is %v; it must be at least 1s", every))
	}
	if resume && (every > 0 || args[0] == "-" || objectstore.IsURL(args[0])) {
		cmd.Reject(console.Usagef("--resume needs a file"))
	}
	if every > 0 && objectstore.IsURL(args[0]) {
		cmd.Reject(console.Usagef("--every needs a directory; for continuous backups in S3, start the nodes with --archive"))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	if every == 0 {
		return save(ctx, cmd, args[0], resume)
	}
	if info, err := os.Stat(args[0]); err != nil || !info.IsDir() {
		return console.Usagef("%s is not a directory; --every needs one", console.Quoted(args[0]))
	}
	for {
		name := filepath.Join(args[0], time.Now().UTC().Format(snapshotTime)+snapshotEnd)
		if err := errors.Join(save(ctx, cmd, name, false), prune(args[0], keep)); err != nil && ctx.Err() == nil {
			cmd.Note("ringraft: %v", err) // the next one may succeed
		}
		if !tasks.Pause(ctx, every) {
			return nil
		}
	}
}

// prune keeps the newest complete files of --every, and deletes the older ones, complete or not. Files with other names stay.
func prune(dir string, keep int) error {
	files, err := os.ReadDir(dir)
	for _, f := range slices.Backward(files) {
		name, unfinished := strings.CutSuffix(f.Name(), partEnd)
		if _, err := time.Parse(snapshotTime+snapshotEnd, name); err != nil {
			continue
		}
		if keep == 0 {
			err = errors.Join(err, os.Remove(filepath.Join(dir, f.Name())))
		} else if !unfinished {
			keep--
		}
	}
	return err
}

// save saves the cluster to a file, which gets its name when it is complete. If that fails, the unfinished file stays if it
// can be resumed.
func save(ctx context.Context, cmd *console.Invocation, name string, resume bool) error {
	if name == "-" {
		w, err := backup.NewWriter(cmd.Stdout)
		if err != nil {
			return err
		}
		return saveTo(ctx, cmd, w)
	}
	if objectstore.IsURL(name) {
		return saveObject(ctx, cmd, name)
	}
	part := name + partEnd
	f, err := openPart(part, resume)
	if err != nil {
		return err
	}
	defer f.Close()
	w, err := backup.NewWriter(writeback.NewWriter(writeback.Config{File: f.File})) // a node may have its log on this disk
	if err == nil && resume {
		err = w.Resume(f.File)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", part, err)
	}
	if err = saveTo(ctx, cmd, w); err == nil {
		err = f.Sync()
	}
	gone := errors.Is(err, backup.ErrCopyGone)
	switch {
	case err == nil:
		return renameSynced(part, name)
	case gone && resume: // perhaps another cluster has it
		return err
	case gone || w.Groups == nil || cmd.CLI.IsSet("every"):
		return errors.Join(err, os.Remove(part))
	}
	cmd.Note("%s is unfinished; repeat the command with --resume within an hour to continue", console.Quoted(part))
	return err
}

// saveObject uploads a backup while it is made. The object appears only if it is complete.
func saveObject(ctx context.Context, cmd *console.Invocation, url string) error {
	store, name, err := objectstore.OpenObject(url, storeOptions(cmd))
	if err != nil {
		return console.Usagef("saving: %w", err)
	}
	defer store.Close()
	most := mostBackupBytes(ctx, cmd)
	content, sink := io.Pipe()
	w, err := backup.NewWriter(sink)
	if err != nil {
		return err
	}
	var saving sync.WaitGroup
	defer saving.Wait()
	defer content.Close()
	saving.Go(func() { sink.CloseWithError(saveTo(ctx, cmd, w)) })
	return store.Upload(ctx, name, content, most)
}

// mostBackupBytes returns a generous estimate of the size of a backup, or 0 if the cluster does not tell its own.
func mostBackupBytes(ctx context.Context, cmd *console.Invocation) int64 {
	status, err := admin.ClusterStatus(ctx, cmd.Client)
	if err != nil {
		return 0
	}
	return 2 * status.Memory.Used
}

// renameSynced gives a file a name that outlives a crash, if its directory can be synced.
func renameSynced(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	err := dirsync.Sync(filepath.Dir(to))
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // places for backups can be write-only, or on a network
	}
	return err
}

// partFile is the file of an unfinished backup. Nobody else writes it.
type partFile struct {
	*os.File
	lock *flock.Flock
}

// openPart opens such a file. Unless it is resumed, it is empty.
func openPart(path string, resume bool) (*partFile, error) {
	flags := os.O_RDWR | os.O_CREATE | os.O_TRUNC
	if resume {
		flags = os.O_RDWR
		if _, err := os.Stat(path); err != nil { // the lock would create it
			return nil, console.Usagef("there is nothing to resume: %w", err)
		}
	}
	lock := flock.New(path, flock.SetPermissions(0o600))
	if locked, err := lock.TryLock(); err == nil && !locked { // some file systems have no locks
		return nil, console.Usagef("saving: another process is writing %s", console.Quoted(path))
	}
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return nil, errors.Join(console.Usagef("saving: %w", err), lock.Close())
	}
	_ = f.Chmod(0o600) // an existing file may be readable by others. Some file systems have no modes
	return &partFile{f, lock}, nil
}

func (f *partFile) Close() error { return errors.Join(f.File.Close(), f.lock.Close()) }

// saveTo writes all that a backup lacks.
func saveTo(ctx context.Context, cmd *console.Invocation, w *backup.Writer) error {
	if w.Groups == nil {
		saved, err := BeginCopies(ctx, cmd)
		if err != nil {
			return fmt.Errorf("saving the cluster: %w", err)
		}
		if len(saved.Config) == 0 {
			cmd.Note("this backup has no users and settings: they exceed %d MiB", clusterop.MaxConfig>>20)
		}
		if err := w.Begin(saved); err != nil {
			return fmt.Errorf("writing the backup: %w", err)
		}
	}
	for w.Group < len(w.Groups) {
		g := w.Groups[w.Group]
		err := backup.Download(ctx, cmd.Client, g, w.Offset, w.WritePart)
		if err == nil {
			err = w.WritePart(nil)
		}
		if err != nil {
			return fmt.Errorf("saving group %d from %s: %w", g.Group, g.Node, err)
		}
	}
	return nil
}

// beginTimeout is how long a backup may take to begin, without --timeout.
const beginTimeout = 30 * time.Second

// BeginCopies asks the nodes to copy their groups. That changes no record, so an unknown outcome only means that there is no backup.
func BeginCopies(ctx context.Context, cmd *console.Invocation) (clusterop.Saved, error) {
	patience := beginTimeout
	if cmd.CLI.IsSet("timeout") {
		patience = cmd.CLI.Duration("timeout")
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		saved, err := direct.Of(cmd.Client).Save(ctx)
		if errors.Is(err, client.ErrUnknownOutcome) {
			err = fmt.Errorf("%w: %v", client.ErrUnavailable, err)
		}
		if !errors.Is(err, client.ErrUnavailable) {
			return saved, err
		}
		if !tasks.Pause(ctx, 100*time.Millisecond) {
			return saved, fmt.Errorf("it did not begin within %v (--timeout): %w", patience, err)
		}
	}
}
