package sizing

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/cgroup"
)

// Free returns how many more bytes of memory the machine and the process's cgroups have. Cached files count as free. known is false if the
// system does not tell. root is the root directory.
func Free(root fs.FS) (bytes int64, known bool) {
	var free []int64
	if kib, found := field(read(root, "proc/meminfo"), "MemAvailable:"); found {
		free = append(free, kib<<10)
	}
	for _, group := range cgroup.Of(root, "memory") {
		for _, limit := range limitsOf(root, group) {
			free = append(free, max(limit-usedBy(root, group), 0))
		}
	}
	if len(free) == 0 {
		return 0, false
	}
	return slices.Min(free), true
}

// usedBy returns the bytes that the system cannot take back from a cgroup.
func usedBy(root fs.FS, group cgroup.Group) int64 {
	usage, prefix := "memory.current", ""
	if group.Version1 {
		usage, prefix = "memory.usage_in_bytes", "total_"
	}
	bytes, _ := strconv.ParseInt(group.Read(root, usage), 10, 64) // 0 if the system does not tell
	stat := group.Read(root, "memory.stat")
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
