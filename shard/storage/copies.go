package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/writeback"
)

const (
	copiesDir = "copies"
	// copyLife is how long a node keeps the copy of a group for a backup.
	copyLife = time.Hour
	// copiesKept is how many complete copies of a group stay when another one begins. Somebody may still read them.
	copiesKept = 1
	// copySpare is how many times --min-free a copy leaves free, so that it stops before the node takes no more writes.
	copySpare = 2
)

// Copy is a copy of a group's state that is being written. Close completes it, and Cancel deletes it.
type Copy interface {
	io.WriteCloser
	Cancel() error
}

// sweepCopies deletes the copies that a crash has left unfinished.
func (d *Dir) sweepCopies() error {
	entries, err := os.ReadDir(filepath.Join(d.path, copiesDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), tmpEnd) {
			err = errors.Join(err, d.DropCopy(e.Name()))
		}
	}
	return err
}

// copyRoom returns an error if a copy would soon take the room that writes need.
func (d *Dir) copyRoom() error {
	if err := d.space.under(copySpare * d.cfg.MinFree); err != nil {
		return fmt.Errorf("copies leave %d times --min-free: %w", copySpare, err)
	}
	return nil
}

// CreateCopy begins a copy for a backup, and deletes old ones. It fails if the disk is nearly full, and so does Write later.
func (d *Dir) CreateCopy(name string) (Copy, error) {
	dir := filepath.Join(d.path, copiesDir)
	if err := os.MkdirAll(dir, dirMode); err != nil {
		return nil, err
	}
	old, err := os.ReadDir(dir) // by name, which begins with the time
	kept := 0
	for _, e := range slices.Backward(old) {
		if ofGroup(e.Name()) == ofGroup(name) {
			kept++
		}
		if info, infoErr := e.Info(); infoErr == nil && (time.Since(info.ModTime()) > copyLife || kept > copiesKept && ofGroup(e.Name()) == ofGroup(name)) {
			err = errors.Join(err, d.DropCopy(e.Name())) // another group may have deleted it meanwhile
		}
	}
	if err = errors.Join(err, d.copyRoom()); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, name)
	f, err := os.OpenFile(path+tmpEnd, os.O_CREATE|os.O_WRONLY|os.O_EXCL, fileMode)
	if err != nil {
		return nil, err
	}
	parts := writeback.NewWriter(writeback.Config{File: f, Logged: d.logged.Load, Room: d.copyRoom})
	return &copyFile{Writer: parts, file: f, path: path}, nil
}

// ofGroup returns the end of a copy's name. It is the same for all backups of a group, and different for other copies.
func ofGroup(name string) string { return name[strings.LastIndexByte(name, '-')+1:] }

type copyFile struct {
	*writeback.Writer
	file *os.File
	path string
}

func (f *copyFile) Close() error {
	if err := f.file.Sync(); err != nil {
		return errors.Join(err, f.Cancel())
	}
	return errors.Join(f.file.Close(), os.Rename(f.path+tmpEnd, f.path))
}

func (f *copyFile) Cancel() error { return errors.Join(f.file.Close(), os.Remove(f.path+tmpEnd)) }

// ReadCopy reads a part of a copy into b. It reports whether the copy is complete, and ends there. The error matches
// fs.ErrNotExist if there is no such copy, also because it could not be completed.
func (d *Dir) ReadCopy(name string, b []byte, offset int64) (n int, last bool, err error) {
	if name == "" || strings.ContainsAny(name, `/\`) || strings.HasSuffix(name, tmpEnd) {
		return 0, false, fs.ErrNotExist
	}
	path := filepath.Join(d.path, copiesDir, name)
	f, err := os.Open(path)
	complete := err == nil
	if errors.Is(err, fs.ErrNotExist) {
		f, err = os.Open(path + tmpEnd)
	}
	if errors.Is(err, fs.ErrNotExist) { // it was completed between the two
		f, err = os.Open(path)
	}
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	n, err = f.ReadAt(b, offset)
	if errors.Is(err, io.EOF) {
		return n, complete, nil
	}
	return n, false, err
}

// Copies returns the names of the complete copies.
func (d *Dir) Copies() (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(d.path, copiesDir))
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), tmpEnd) {
			names = append(names, e.Name())
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return names, err
}

// DropCopy deletes a copy that nobody needs any more.
func (d *Dir) DropCopy(name string) error {
	return os.RemoveAll(filepath.Join(d.path, copiesDir, name))
}

// Copies is as for [Dir].
func (m *Memory) Copies() (names []string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, data := range m.copies {
		if data != nil {
			names = append(names, name)
		}
	}
	return names, nil
}

// CreateCopy is as for [Dir], but it deletes no copy for its age alone.
func (m *Memory) CreateCopy(name string) (Copy, error) {
	if err := m.Full(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	old := slices.DeleteFunc(slices.Sorted(maps.Keys(m.copies)), func(other string) bool { return ofGroup(other) != ofGroup(name) })
	for _, other := range old[:max(len(old)-copiesKept, 0)] {
		delete(m.copies, other)
	}
	m.copies[name] = nil
	return &memoryCopy{memory: m, name: name, data: []byte{}}, nil
}

// memoryCopy is a copy that is being written.
type memoryCopy struct {
	memory *Memory
	name   string
	data   []byte
}

func (c *memoryCopy) Write(b []byte) (int, error) {
	c.data = append(c.data, b...)
	return len(b), c.memory.Full()
}

func (c *memoryCopy) Cancel() error { return c.memory.DropCopy(c.name) }

func (c *memoryCopy) Close() error {
	c.memory.mu.Lock()
	defer c.memory.mu.Unlock()
	c.memory.copies[c.name] = c.data
	return nil
}

// DropCopy is as for [Dir].
func (m *Memory) DropCopy(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.copies, name)
	return nil
}

// ReadCopy is as for [Dir]. A copy that is being written has no bytes yet.
func (m *Memory) ReadCopy(name string, b []byte, offset int64) (n int, last bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, known := m.copies[name]
	switch {
	case !known:
		return 0, false, fs.ErrNotExist
	case data == nil:
		return 0, false, nil
	}
	n = copy(b, data[min(offset, int64(len(data))):])
	return n, offset+int64(n) >= int64(len(data)), nil
}
