package sharedlog

import (
	"errors"
	"sync"
)

// leastRetired is how many files are kept for reuse, whatever the owner of the log allows.
const leastRetired = 2

// retired holds the files of segments that nobody needs. A reused file needs no zeros, which would double the bytes written.
type retired struct {
	disk disk
	size int64 // bytes of each file

	mu      sync.Mutex
	names   []string
	allowed int // files beyond leastRetired
}

func (r *retired) add(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names = append(r.names, name)
}

// take returns the name of a file, or "".
func (r *retired) take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.takeBeyondLocked(0)
}

func (r *retired) takeSurplus() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.takeBeyondLocked(leastRetired + r.allowed)
}

func (r *retired) takeBeyondLocked(kept int) string {
	if len(r.names) <= kept {
		return ""
	}
	last := len(r.names) - 1
	name := r.names[last]
	r.names = r.names[:last]
	return name
}

// allow sets how many bytes may be kept beyond leastRetired, and reports whether there are more.
func (r *retired) allow(bytes int64) (surplus bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.allowed = int(max(bytes, 0) / r.size)
	return len(r.names) > leastRetired+r.allowed
}

// extraBytes returns the size of the files beyond leastRetired.
func (r *retired) extraBytes() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return int64(max(len(r.names)-leastRetired, 0)) * r.size
}

// trim deletes the files that are not allowed.
func (r *retired) trim() error {
	var errs []error
	for name := r.takeSurplus(); name != ""; name = r.takeSurplus() {
		errs = append(errs, r.disk.remove(name))
	}
	return errors.Join(errs...)
}
