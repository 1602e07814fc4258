package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/sys/writeback"
)

// TestBackupsDoNotFillTheDisk, however often somebody makes one.
func TestBackupsDoNotFillTheDisk(t *testing.T) {
	t.Parallel()
	wantOldCopiesDeleted(t, openDir(t, t.TempDir()))
}

func TestBackupsDoNotFillTheMemory(t *testing.T) {
	t.Parallel()
	m, err := NewMemory(Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	wantOldCopiesDeleted(t, m)
}

type copyStore interface {
	CreateCopy(name string) (Copy, error)
	Copies() ([]string, error)
}

func wantOldCopiesDeleted(t *testing.T, d copyStore) {
	t.Helper()
	for _, name := range []string{"1-aa-7", "1-aa-8", "2-bb-7", "3-cc-7", "split-9-0f"} {
		c, err := d.CreateCopy(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	names, err := d.Copies()
	slices.Sort(names)
	if want := []string{"1-aa-8", "2-bb-7", "3-cc-7", "split-9-0f"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("%q, %v; want %q", names, err, want)
	}
}

// TestUnfinishedCopiesAreGoneAfterARestart, so that whoever reads them does not wait for more.
func TestUnfinishedCopiesAreGoneAfterARestart(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	d := openDir(t, path)
	for _, name := range []string{"1-aa-7", "1-aa-8"} {
		c, err := d.CreateCopy(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write([]byte("state")); err != nil {
			t.Fatal(err)
		}
		if name == "1-aa-7" {
			err = c.Close()
		} else { // the process dies here
			err = c.(*copyFile).file.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = openDir(t, path)
	b := make([]byte, 9)
	if n, last, err := d.ReadCopy("1-aa-7", b, 0); string(b[:n]) != "state" || !last || err != nil {
		t.Errorf("the complete copy has %q, %v, %v", b[:n], last, err)
	}
	if n, last, err := d.ReadCopy("1-aa-8", b, 0); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the unfinished copy has %q, %v, %v", b[:n], last, err)
	}
}

// TestCopiesLeaveRoomForWrites: they end before the node takes no more writes.
func TestCopiesLeaveRoomForWrites(t *testing.T) {
	t.Parallel()
	d := openDir(t, t.TempDir())
	d.space.look.Store(int64(time.Hour)) // from now on, the disk has what this test says
	d.space.free.Store(copySpare * d.cfg.MinFree)
	c, err := d.CreateCopy("1-aa-7")
	if err != nil {
		t.Fatal(err)
	}
	part := make([]byte, writeback.PartBytes)
	if _, err := c.Write(part); err != nil {
		t.Error(err)
	}
	d.space.free.Add(-1)
	if _, err := c.Write(part); err == nil || d.Full() != nil {
		t.Errorf("a copy goes on with %v; writes: %v", err, d.Full())
	}
	if err := c.Cancel(); err != nil {
		t.Error(err)
	}
	if _, _, err := d.ReadCopy("1-aa-7", part, 0); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading the copy that was given up: %v", err)
	}
	if _, err := d.CreateCopy("1-aa-8"); err == nil {
		t.Error("another copy begins")
	}
}

// TestGroupsBeginCopiesTogether, though each of them wants to delete the copies of an old backup.
func TestGroupsBeginCopiesTogether(t *testing.T) {
	t.Parallel()
	d, old := openDir(t, t.TempDir()), time.Now().Add(-2*copyLife)
	for group := range 500 {
		path := filepath.Join(d.path, copiesDir, fmt.Sprint("1-aa-", group))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), dirMode), os.WriteFile(path, nil, fileMode), os.Chtimes(path, old, old)); err != nil {
			t.Fatal(err)
		}
	}
	var groups sync.WaitGroup
	for group := range 8 {
		groups.Go(func() {
			c, err := d.CreateCopy(fmt.Sprint("2-bb-", group))
			if err == nil {
				err = c.Cancel()
			}
			if err != nil {
				t.Errorf("group %d: %.200v", group, err)
			}
		})
	}
	groups.Wait()
}

func TestSnapshotsMayUseTheReserve(t *testing.T) {
	t.Parallel()
	d := openDir(t, t.TempDir())
	d.space.min = 1 << 60
	if room := d.Room(); room.Writes >= 0 || room.Deletes >= 0 || d.snapshotRoom() != nil {
		t.Errorf("%+v, %v; want room only for snapshots", room, d.snapshotRoom())
	}
}
