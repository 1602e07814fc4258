// Package cgroup finds the control groups of this process, on Linux.
package cgroup

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Group is a control group.
type Group struct {
	Dir      string // below the root directory
	Version1 bool
}

// Of returns the process's group for a controller, such as "memory", and those above it, in versions 1 and 2. A container may see only the
// top one. root is the root directory.
func Of(root fs.FS, controller string) (groups []Group) {
	memberships, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems have none
	for line := range strings.Lines(string(memberships)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(line, ":")
		mount := "sys/fs/cgroup"
		version1 := slices.Contains(strings.Split(controllers, ","), controller)
		if version1 {
			mount = path.Join(mount, controller)
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(mount, path.Clean("/"+group)); len(dir) >= len(mount); dir = path.Dir(dir) {
			groups = append(groups, Group{Dir: dir, Version1: version1})
		}
	}
	return groups
}

// Read returns the text of a file of the group, or "" if the system does not have it.
func (g Group) Read(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, path.Join(g.Dir, name))
	return strings.TrimSpace(string(text))
}
