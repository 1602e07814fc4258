package pagecache

import "golang.org/x/sys/unix"

// Of returns the identity of the cache that holds a directory's files.
func Of(dir string) Identity {
	var fs unix.Statfs_t
	err := unix.Statfs(dir, &fs)
	if err != nil {
		return Identity{}
	}
	bootID, _ := unix.Sysctl("kern.bootsessionuuid")
	return Identity{BootID: bootID, Remote: fs.Flags&unix.MNT_LOCAL == 0}
}
