package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/server/transfer/backup"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// A restore checks all of a backup before it sends anything, so it reads it more than once. A backup from the standard input, a store
// or an archive therefore goes to a temporary file first.

// backupFile is a backup that can be read repeatedly. Close it.
type backupFile struct {
	*os.File
	name  string // for messages
	shift backup.Shift

	// These are nil unless the backup is converted.
	conversion *backup.Conversion
	scratch    *tempfile.Spool
}

func (f *backupFile) Close() error {
	if f.scratch != nil {
		_ = f.scratch.Close() // nobody needs its contents
	}
	return f.File.Close()
}

// records returns the records to restore, converted if necessary.
func (f *backupFile) records() (backup.Records, error) {
	if f.conversion != nil {
		return f.conversion, nil
	}
	return f.newReader()
}

func (f *backupFile) newReader() (*backup.Reader, error) {
	r, err := backup.NewReader(io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return nil, console.Wrapf(err, "%s", f.name)
	}
	r.Shift = f.shift
	return r, nil
}

// summarize reads and checks all of it.
func (f *backupFile) summarize() (backup.Summary, error) {
	r, err := f.newReader()
	if err != nil {
		return backup.Summary{}, err
	}
	summary, err := r.Summarize()
	return summary, console.Wrapf(err, "%s", f.name)
}

// openBackup opens a file, the standard input, an object, or an archive at the time --to.
func openBackup(ctx context.Context, cmd *console.Invocation, source string) (backupFile, error) {
	when := whenOf(cmd, "to")
	info, err := os.Stat(source)
	exists := err == nil && source != "-"
	if objectstore.IsURL(source) || exists && info.IsDir() {
		f, err := extractBackup(ctx, cmd, source, when)
		if !errors.Is(err, archive.ErrNoArchive) || cmd.CLI.IsSet("to") {
			return f, err
		}
	}
	switch {
	case cmd.CLI.IsSet("to"):
		return backupFile{}, console.Usagef("--to needs an archive, and %s is none", console.Quoted(source))
	case source == "-":
		return spoolStdin(ctx, cmd)
	case objectstore.IsURL(source):
		return downloadBackup(ctx, cmd, source)
	case exists && !info.Mode().IsRegular():
		return backupFile{}, console.Usagef("reading the backup: %s is not a regular file, and no archive; use - for a pipe", console.Quoted(source))
	}
	f, err := os.Open(source)
	if err != nil {
		return backupFile{}, console.Usagef("reading the backup: %w", err)
	}
	return backupFile{File: f, name: source}, nil
}

// spool returns a file without a name, so nothing is left of it after a kill.
func spool(name string, write func(io.Writer) error) (backupFile, error) {
	f, err := createTemp()
	if err != nil {
		return backupFile{}, err
	}
	err = write(f.File)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == f.Name() {
		err = fmt.Errorf("the backup needs room in %s, or in another $TMPDIR: %w", os.TempDir(), failed.Err)
	}
	if err != nil {
		return backupFile{}, errors.Join(err, f.Close())
	}
	return backupFile{File: f.File, name: name}, nil
}

func createTemp() (*tempfile.File, error) {
	f, err := tempfile.Create("", "ringraft-backup-")
	if err != nil {
		return nil, fmt.Errorf("the backup needs a temporary file; set $TMPDIR: %w", err)
	}
	return f, nil
}

func spoolStdin(ctx context.Context, cmd *console.Invocation) (backupFile, error) {
	return spool("the standard input", func(w io.Writer) error {
		failure, interruption := tasks.Await(ctx, new(tasks.Group), func() error { // the read may last until the process ends
			_, err := io.Copy(w, cmd.Stdin)
			return err
		})
		return cmp.Or(failure, interruption)
	})
}

func downloadBackup(ctx context.Context, cmd *console.Invocation, url string) (backupFile, error) {
	store, name, err := objectstore.OpenObject(url, storeOptions(cmd))
	if err != nil {
		return backupFile{}, console.Usagef("%s is no archive: %w", url, err)
	}
	defer store.Close()
	object, err := store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return backupFile{}, console.Usagef("%s has no backup and no archive", url)
	}
	if err != nil {
		return backupFile{}, err
	}
	defer object.Close()
	bar := cmd.NewProgress(-1, "downloading", true)
	defer bar.Close()
	return spool(url, func(w io.Writer) error {
		_, err := io.Copy(io.MultiWriter(w, bar), object)
		return err
	})
}

func extractBackup(ctx context.Context, cmd *console.Invocation, location string, when archive.When) (backupFile, error) {
	a, err := openArchiveAt(ctx, cmd, location)
	if err != nil {
		return backupFile{}, err
	}
	defer a.Close()
	if err := a.catchUpIfOwn(ctx, when); err != nil {
		return backupFile{}, err
	}
	return a.extract(ctx, when)
}

// extract turns an instant into a backup.
func (a *openedArchive) extract(ctx context.Context, when archive.When) (backupFile, error) {
	cmd := a.cmd
	instant, err := a.choose(ctx, when)
	if err != nil {
		return backupFile{}, err
	}
	configuration, err := instant.Configuration(ctx)
	switch damaged := errors.As(err, new(*archive.DamageError)); {
	case damaged && !(cmd.CLI.Bool("no-users") && cmd.CLI.Bool("no-settings")):
		return backupFile{}, fmt.Errorf("%w; restore the records alone with --no-users --no-settings", err)
	case !damaged && err != nil:
		return backupFile{}, err
	}
	bar := a.showProgress()
	defer bar.Close()
	return spool(a.String(), func(w io.Writer) error { return instant.WriteBackup(ctx, w, configuration) })
}

// catchUpIfOwn brings the archive up to date if the command is connected to the cluster that writes it.
func (a *openedArchive) catchUpIfOwn(ctx context.Context, when archive.When) error {
	if a.cmd.Client == nil {
		return nil
	}
	m, err := a.cmd.Client.Map(ctx)
	if err != nil || a.choices.Index(m.Cluster) < 0 {
		return err
	}
	var lag error
	if !m.Archive.AwaitsRestore { // it has nothing to archive
		lag = catchUp(ctx, a.cmd.Client)
	}
	m, nodes, err := admin.Survey(ctx, a.cmd.Client)
	if err == nil {
		err = a.attach(ctx, m, nodes)
	}
	if err != nil {
		return err
	}
	return tolerateLag(a.cmd, when, cmp.Or(lag, a.stale))
}
