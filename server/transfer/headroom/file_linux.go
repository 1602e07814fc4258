package headroom

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

const (
	// spareDisk is how many bytes a file leaves on its disk, which a node may use, too.
	spareDisk = 256 * mib
	// The mapped pages are counted every trimInterval, and after uses of trimBytes.
	trimInterval = 2 * time.Millisecond
	trimBytes    = 2 * mib
)

// mappedFile is an unlinked file that is mapped into memory. When the process has more than a window of its pages, it leaves them all to
// the system's file cache. The system writes them to the disk if it needs the memory.
type mappedFile struct {
	file   *tempfile.File
	window int64
	stop   context.CancelFunc
	loop   sync.WaitGroup
	size   int64
	fresh  int // bytes that were used since the last count

	mu      sync.Mutex
	regions [][]byte
	others  int64 // bytes of other files' pages in the process
}

func newMappedFile(dir string, window int64) (*mappedFile, error) {
	file, err := tempfile.Create(dir, "ringraft-replay-")
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	f := &mappedFile{file: file, window: window, stop: stop}
	_, f.others = residentBytes()
	f.loop.Go(func() { f.keepTrimming(ctx) })
	return f, nil
}

// grow maps so many new bytes. It allocates them on the disk first, because a full disk would otherwise end the process.
func (f *mappedFile) grow(bytes int) ([]byte, error) {
	page := os.Getpagesize()
	bytes = (bytes + page - 1) / page * page
	if err := f.allocate(int64(bytes)); err != nil {
		return nil, err
	}
	region, err := unix.Mmap(int(f.file.Fd()), f.size, bytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("mapping %s: %w", f.file.Name(), err)
	}
	_ = unix.Madvise(region, unix.MADV_RANDOM) // it only saves reads
	f.size += int64(bytes)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.regions = append(f.regions, region)
	return region, nil
}

func (f *mappedFile) allocate(bytes int64) error {
	var disk unix.Statfs_t
	err := unix.Fstatfs(int(f.file.Fd()), &disk)
	if err == nil && int64(disk.Bavail)*int64(disk.Bsize) < bytes+spareDisk {
		return fmt.Errorf("the disk of %s is nearly full", f.file.Name())
	}
	err = unix.Fallocate(int(f.file.Fd()), 0, f.size, bytes)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINTR) {
		_, err = io.CopyN(io.NewOffsetWriter(f.file, f.size), zeros{}, bytes)
	}
	if err != nil {
		return fmt.Errorf("extending %s: %w", f.file.Name(), err)
	}
	return nil
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// noteUse trims in time, also if a busy machine delays the loop.
func (f *mappedFile) noteUse(bytes int) {
	f.fresh += bytes
	if f.fresh >= trimBytes {
		f.fresh = 0
		f.trim()
	}
}

func (f *mappedFile) keepTrimming(ctx context.Context) {
	for tasks.Pause(ctx, trimInterval) {
		f.trim()
	}
}

// trim loses no data, because the mapping is shared with the file.
func (f *mappedFile) trim() {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ofFiles := residentBytes()
	if ofFiles-f.others <= f.window/2 {
		return
	}
	for _, region := range f.regions {
		_ = unix.Madvise(region, unix.MADV_DONTNEED) // otherwise the system takes the pages when it needs them
	}
	_, f.others = residentBytes()
}

// close ignores errors, since nobody needs the contents.
func (f *mappedFile) close() {
	f.stop()
	f.loop.Wait()
	for _, region := range f.regions {
		_ = unix.Munmap(region)
	}
	_ = f.file.Close()
}

// Resident returns the bytes of this process in memory, or 0 if the system does not tell.
func Resident() int64 {
	all, _ := residentBytes()
	return all
}

func residentBytes() (all, ofFiles int64) {
	text, _ := os.ReadFile("/proc/self/statm")
	var size int64
	_, _ = fmt.Sscan(string(text), &size, &all, &ofFiles) // they stay 0 without /proc
	page := int64(os.Getpagesize())
	return all * page, ofFiles * page
}

func isInMemory(dir string) bool {
	var disk unix.Statfs_t
	err := unix.Statfs(dir, &disk)
	return err == nil && (uint32(disk.Type) == unix.TMPFS_MAGIC || uint32(disk.Type) == unix.RAMFS_MAGIC)
}

func isWritableDisk(dir string) bool { return unix.Access(dir, unix.W_OK) == nil && !isInMemory(dir) }
