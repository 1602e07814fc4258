package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// directory is a store with one file per object. Several processes may share it, so a folder can vanish at any time while it is empty.
type directory struct {
	root    string // absolute
	minFree int64
	measure func(*os.File) (diskSpace, error)
}

func openDirectory(root string, minFree int64) (Store, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, fmt.Errorf("finding the directory: %w", err)
	}
	return &directory{root: root, minFree: max(minFree, 0), measure: measureDisk}, nil
}

func (d *directory) String() string { return d.root }
func (d *directory) Close() error   { return nil }

func (d *directory) path(name string) string { return filepath.Join(d.root, name) }

func (d *directory) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := errors.Join(ctx.Err(), checkNames(name)); err != nil {
		return nil, err
	}
	file, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	stat, err := file.Stat()
	if err == nil && stat.IsDir() {
		err = fmt.Errorf("%s is a folder: %w", file.Name(), fs.ErrNotExist)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func (d *directory) List(ctx context.Context, folder, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := checkFolder(folder); err != nil {
			yield(Object{}, err)
			return
		}
		err := d.walk(ctx, folder, after, func(name string, stat fs.FileInfo) error {
			if isTemporary(name) {
				return nil
			}
			if !yield(Object{Name: name, Size: stat.Size()}, nil) {
				return fs.SkipAll
			}
			return nil
		})
		if err != nil && !errors.Is(err, fs.SkipAll) {
			yield(Object{}, err)
		}
	}
}

// walk visits the files under a folder whose names sort after a given one, in byte order. It stops at the first error.
func (d *directory) walk(ctx context.Context, folder, after string, visit func(string, fs.FileInfo) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	names, err := d.children(folder)
	if err != nil {
		return err
	}
	for _, name := range names {
		isFolder := strings.HasSuffix(name, "/")
		switch {
		case isFolder && (name > after || strings.HasPrefix(after, name)):
			err = d.walk(ctx, name, after, visit)
		case name > after:
			err = d.visitFile(name, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *directory) visitFile(name string, visit func(string, fs.FileInfo) error) error {
	stat, err := os.Stat(d.path(name))
	if err != nil || !stat.Mode().IsRegular() {
		return ignoreMissing(err)
	}
	return visit(name, stat)
}

// children returns the sorted names in a folder. A subfolder ends with a slash, so that it sorts like the objects in it.
func (d *directory) children(folder string) ([]string, error) {
	entries, err := os.ReadDir(d.path(folder))
	if err != nil {
		return nil, ignoreMissing(err)
	}
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		name := folder + entry.Name()
		if entry.IsDir() {
			name += "/"
		}
		if name != "lost+found/" { // A mount point has this folder, and only root may read it.
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

func (d *directory) Delete(ctx context.Context, names []string) error {
	if err := checkNames(names...); err != nil {
		return err
	}
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := d.remove(name); err != nil {
			return err
		}
	}
	return nil
}

func (d *directory) DeleteUnfinished(ctx context.Context) error {
	return d.walk(ctx, "", "", func(name string, stat fs.FileInfo) error {
		if !isTemporary(name) || time.Since(stat.ModTime()) < unfinishedAge {
			return nil
		}
		return d.remove(name)
	})
}

// remove deletes a file, and the folders below the root that are then empty.
func (d *directory) remove(name string) error {
	if err := ignoreMissing(os.Remove(d.path(name))); err != nil {
		return err
	}
	for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
		if err := unix.Rmdir(d.path(folder)); err != nil {
			break // The folder is in use, or another process was faster.
		}
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
