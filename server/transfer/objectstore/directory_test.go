package objectstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestDirectoryIsPrivateAndCreatedByTheFirstWrite(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		root := filepath.Join(t.TempDir(), "new", "archive")
		s := mustOpen(t, root, Options{})
		conformEmpty(t, s)
		_, err := os.Stat(root)
		wantIs(t, err, fs.ErrNotExist)
		must(t, s.Put(t.Context(), "a/b", nil))
		for name, want := range map[string]fs.FileMode{"": 0o700, "a": 0o700, "a/b": 0o600} {
			stat, err := os.Stat(filepath.Join(root, name))
			must(t, err)
			if got := stat.Mode().Perm(); got != want {
				t.Errorf("%q has mode %v, want %v", name, got, want)
			}
		}
	})
}

func TestFoldersSortLikeTheirObjects(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), Options{})
	names := []string{"a-b", "a.b/c", "a/b", "a0"}
	for _, name := range names {
		must(t, s.Put(t.Context(), name, nil))
	}
	wantNames(t, s, "", "", names...)
	wantNames(t, s, "", "a.c", names[2:]...)
}

func TestWritesSurviveTheRemovalOfEmptyFolders(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	var processes errgroup.Group
	for i := range 3 {
		s := mustOpen(t, root, Options{})
		name := fmt.Sprint("a/b/c/", i)
		processes.Go(func() (err error) {
			for range 100 {
				_, listErr := list(t.Context(), s, "", "")
				err = errors.Join(err, listErr, s.Put(t.Context(), name, nil), s.Delete(t.Context(), []string{name}))
			}
			return err
		})
	}
	must(t, processes.Wait())
	if left, err := os.ReadDir(root); err != nil || len(left) > 0 {
		t.Errorf("the root has %v, %v, want nothing", left, err)
	}
}

func TestDirectoryLeavesRoomOnItsDisk(t *testing.T) {
	t.Parallel()
	const minFree = 50 << 20
	for total, margin := range map[int64]int64{1000 << 20: 100 << 20, 1 << 40: 1 << 30} {
		s := mustOpen(t, t.TempDir(), Options{MinFree: minFree})
		s.(*directory).measure = func(file *os.File) (diskSpace, error) {
			stat, err := file.Stat()
			must(t, err)
			return diskSpace{free: minFree + margin + 2<<20 - stat.Size(), total: total}, nil
		}
		must(t, s.Put(t.Context(), "fits", noise(2<<20)))
		wantFailure(t, s.Upload(t.Context(), "large", interrupted(1, func() {}), 0), "disk full")
		wantNames(t, s, "", "", "fits")
		wantUnfinished(t, s, 0)
	}
	s := mustOpen(t, t.TempDir(), Options{MinFree: 1 << 60})
	wantFailure(t, s.Put(t.Context(), "small", noise(1)), "disk full")
}

func TestOldTemporaryFilesAreDeleted(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	old := time.Now().Add(-2 * unfinishedAge)
	for _, name := range []string{"object", temporaryPrefix + "1"} {
		must(t, os.WriteFile(filepath.Join(root, name), nil, 0o600))
		must(t, os.Chtimes(filepath.Join(root, name), old, old))
	}
	s := mustOpen(t, root, Options{})
	must(t, s.DeleteUnfinished(t.Context()))
	wantUnfinished(t, s, 0)
	wantNames(t, s, "", "", "object")
}
