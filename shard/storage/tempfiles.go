package storage

import (
	"errors"
	"os"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

// tempFileShare: a temporary file may take one in so many bytes of the free disk. Several can be growing at once.
const tempFileShare = 8

// TempFile returns a file without a name, if the disk has room for it to grow to so many bytes. The caller closes it.
func (d *Dir) TempFile(bytes int64) (*os.File, error) {
	if err := d.space.measure(); err != nil {
		return nil, err
	}
	if bytes > d.Room().Writes/tempFileShare {
		return nil, d.space.noTempRoom()
	}
	file, err := tempfile.Create(d.path, "reply-*.tmp")
	if err != nil {
		return nil, err
	}
	if d.space.bound > 0 {
		d.space.temporary.add(file.File)
	}
	return file.File, nil
}

func (s *space) noTempRoom() error {
	if s.bound > 0 {
		return errors.New("the data directory is in memory, and has too little room; raise --memory, or move --data to a disk")
	}
	return errors.New("the disk is nearly full")
}

// tempFiles counts the files that a walk through the directory does not find.
type tempFiles struct {
	mu    sync.Mutex
	files map[*os.File]struct{}
}

func (t *tempFiles) add(file *os.File) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.files == nil {
		t.files = map[*os.File]struct{}{}
	}
	t.files[file] = struct{}{}
}

// size returns the bytes of the open files, and forgets the closed ones.
func (t *tempFiles) size() (bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for file := range t.files {
		stat, err := file.Stat()
		if err != nil {
			delete(t.files, file)
			continue
		}
		bytes += stat.Size()
	}
	return bytes
}
