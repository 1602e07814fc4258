package sizing

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/cgroup"
)

// Available returns how many bytes of memory this process should use, or 0 if the system does not tell. That is the limit of its cgroup.
// Without one, it is three quarters of the machine's memory. root is the root directory.
func Available(root fs.FS) int64 {
	machine := Machine(root)
	if limits := cgroupLimits(root); len(limits) > 0 && slices.Min(limits) < machine {
		return slices.Min(limits)
	}
	// Machines of one type differ by some pages. They should count as equal, so that one can replace another.
	const step = 64 * mib
	return machine / 4 * 3 / step * step
}

func cgroupLimits(root fs.FS) (limits []int64) {
	for _, group := range cgroup.Of(root, "memory") {
		limits = append(limits, limitsOf(root, group)...)
	}
	return limits
}

func limitsOf(root fs.FS, group cgroup.Group) (limits []int64) {
	files := []string{"memory.max", "memory.high"}
	if group.Version1 {
		files = []string{"memory.limit_in_bytes"}
	}
	for _, file := range files {
		limits = appendLimit(limits, group.Read(root, file))
	}
	return appendLimit(limits, inheritedLimit(root, group))
}

// inheritedLimit returns the lowest limit of a cgroup and of its parents, even of those that a container cannot see. Version 2 does not
// report it, so the result is then "".
func inheritedLimit(root fs.FS, group cgroup.Group) string {
	for line := range strings.Lines(group.Read(root, "memory.stat")) {
		if limit, found := strings.CutPrefix(line, "hierarchical_memory_limit "); found {
			return strings.TrimSpace(limit)
		}
	}
	return ""
}

// appendLimit appends a number of bytes. Any other text means that there is no limit.
func appendLimit(limits []int64, text string) []int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n <= 0 {
		return limits
	}
	return append(limits, n)
}

// Machine returns the bytes of memory that the machine has, or 0 if the system does not tell.
func Machine(root fs.FS) int64 {
	_, rest, _ := strings.Cut(read(root, "proc/meminfo"), "MemTotal:")
	number, _, _ := strings.Cut(rest, "kB")
	if kib, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64); err == nil {
		return kib << 10
	}
	return memoryWithoutProc()
}

// read returns the text of a file, or "" if the system does not have it.
func read(root fs.FS, name string) string {
	b, _ := fs.ReadFile(root, name)
	return strings.TrimSpace(string(b))
}
