package objectstore

// An object is written to a temporary file in its folder, synced, and renamed. The disk may also hold a node's Raft log. So the
// writer leaves room for that log, and never has many unsynced bytes, for which a sync of the log could have to wait.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/internal/sys/dirsync"
	"github.com/ringraft/ringraft/internal/sys/writeback"
)

const (
	temporaryPrefix = ".ringraft-upload-"
	measureBytes    = 1 << 20 // written between two looks at the free space
	maxMargin       = 1 << 30 // left free above Options.MinFree
	createAttempts  = 100     // against processes that remove empty folders
)

func isTemporary(name string) bool { return strings.HasPrefix(path.Base(name), temporaryPrefix) }

func (d *directory) Put(ctx context.Context, name string, content []byte) error {
	return d.Upload(ctx, name, bytes.NewReader(content), int64(len(content)))
}

func (d *directory) Upload(ctx context.Context, name string, content io.Reader, _ int64) error {
	return d.write(ctx, name, content, os.Rename)
}

func (d *directory) Create(ctx context.Context, name string, content []byte) error {
	return d.write(ctx, name, bytes.NewReader(content), renameIfAbsent)
}

// renameIfAbsent is a plain rename on a file system without hard links.
func renameIfAbsent(from, to string) error {
	err := os.Link(from, to)
	switch {
	case err == nil:
		return os.Remove(from)
	case errors.Is(err, fs.ErrExist):
		return err
	}
	return os.Rename(from, to)
}

func (d *directory) write(ctx context.Context, name string, content io.Reader, rename func(from, to string) error) error {
	if err := errors.Join(ctx.Err(), checkNames(name)); err != nil {
		return err
	}
	folder := path.Dir(name)
	file, err := createTemporary(d.path(folder))
	if err != nil {
		return err
	}
	err = d.fill(ctx, file, content)
	err = cmp.Or(err, file.Close(), ctx.Err())
	if err == nil {
		err = rename(file.Name(), d.path(name))
	}
	if err != nil {
		return errors.Join(err, d.remove(path.Join(folder, filepath.Base(file.Name()))))
	}
	// The folder is missing if another process has deleted the object already.
	return ignoreMissing(dirsync.Sync(d.path(folder)))
}

// fill writes all content to the disk.
func (d *directory) fill(ctx context.Context, file *os.File, content io.Reader) error {
	parts := writeback.NewWriter(writeback.Config{File: file, To: &fileWriter{store: d, file: file, cancelled: ctx.Err}})
	if _, err := io.Copy(parts, content); err != nil {
		return err
	}
	return file.Sync()
}

// createTemporary creates a file, and its folder if needed. From then on, the file keeps others from removing the folder.
func createTemporary(folder string) (file *os.File, err error) {
	for range createAttempts {
		file, err = os.CreateTemp(folder, temporaryPrefix)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err := ignoreMissing(createFolder(folder)); err != nil {
			return nil, err
		}
	}
	return file, err
}

// createFolder durably creates a folder and its parents.
func createFolder(folder string) error {
	parent := filepath.Dir(folder)
	err := os.Mkdir(folder, 0o700)
	if errors.Is(err, fs.ErrNotExist) && parent != folder {
		if err := createFolder(parent); err != nil {
			return err
		}
		err = os.Mkdir(folder, 0o700)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return dirsync.Sync(parent)
}

// fileWriter checks the free space at fixed offsets.
type fileWriter struct {
	store     *directory
	file      *os.File
	cancelled func() error
	offset    int64
}

func (w *fileWriter) Write(p []byte) (written int, err error) {
	for written < len(p) {
		if err := w.prepare(); err != nil {
			return written, err
		}
		end := min(len(p), written+int(measureBytes-w.offset%measureBytes))
		n, err := w.file.Write(p[written:end])
		written += n
		w.offset += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// prepare does the work that is due at the present offset.
func (w *fileWriter) prepare() error {
	if err := w.cancelled(); err != nil {
		return err
	}
	if w.offset%measureBytes == 0 {
		return w.store.checkSpace(w.file)
	}
	return nil
}

// checkSpace fails unless a file may grow by measureBytes.
func (d *directory) checkSpace(file *os.File) error {
	space, err := d.measure(file)
	if err != nil {
		return fmt.Errorf("reading the free space of %s: %w", d.root, err)
	}
	if space.total == 0 { // Some network file systems report no sizes.
		return nil
	}
	reserve := d.minFree + min(maxMargin, space.total/10)
	if space.free-measureBytes < reserve {
		return fmt.Errorf("disk full at %s: %d MiB must stay free; free space there, or use another disk", d.root, reserve>>20)
	}
	return nil
}

// diskSpace describes a file system, in bytes.
type diskSpace struct{ free, total int64 }

func measureDisk(file *os.File) (diskSpace, error) {
	var stat unix.Statfs_t
	err := unix.Fstatfs(int(file.Fd()), &stat)
	return diskSpace{free: int64(stat.Bavail) * int64(stat.Bsize), total: int64(stat.Blocks) * int64(stat.Bsize)}, err
}
