package sizing

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Free returns how many more bytes of memory the machine and the process's cgroups have. Cached files count as free. known is false if the
// system does not tell. root is the root directory.
func Free(root fs.FS) (bytes int64, known bool) {
	var free []int64
	if kib, found := field(read(root, "proc/meminfo"), "MemAvailable:"); found {
		free = append(free, kib<<10)
	}
	for _, group := range cgroups(root) {
		for _, limit := range group.limits(root) {
			free = append(free, max(limit-group.used(root), 0))
		}
	}
	if len(free) == 0 {
		return 0, false
	}
	return slices.Min(free), true
}

// used returns the bytes that the system cannot take back from a cgroup.
func (c cgroup) used(root fs.FS) int64 {
	usage, prefix := "memory.current", ""
	if c.version1 {
		usage, prefix = "memory.usage_in_bytes", "total_"
	}
	bytes, _ := strconv.ParseInt(read(root, path.Join(c.dir, usage)), 10, 64) // 0 if the system does not tell
	stat := read(root, path.Join(c.dir, "memory.stat"))
	active, _ := field(stat, prefix+"active_file")
	inactive, _ := field(stat, prefix+"inactive_file")
	return max(bytes-active-inactive, 0)
}

// field returns the number in the line that begins with a name.
func field(text, name string) (number int64, found bool) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) > 1 && words[0] == name {
			number, err := strconv.ParseInt(words[1], 10, 64)
			return number, err == nil
		}
	}
	return 0, false
}
