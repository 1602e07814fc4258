package pagecache

import (
	"fmt"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Linux makes a directory under /sys when it mounts a file system, and removes it with the last mount point. It does not use the inode
// number of that directory again. Containers see the same numbers as their host.

const (
	// Types of file systems that package unix lacks.
	lustreMagic, gpfsMagic, gfs2Magic = 0x0bd00bd0, 0x47504653, 0x01161970
	// btrfsInfo is BTRFS_IOC_FS_INFO. It needs no privilege.
	btrfsInfo = 0x8400941f
)

// Of returns the identity of the cache that holds a directory's files.
func Of(dir string) Identity {
	id := Identity{BootID: bootID(), BootTime: bootTime(), MountID: uniqueMountID(dir)}
	var fs unix.Statfs_t
	err := unix.Statfs(dir, &fs)
	if err != nil {
		return Identity{}
	}
	kind := uint32(fs.Type)
	id.Remote = isRemote(kind)
	id.FileSystem = nameAndInode(kernelEntry(dir, kind))
	return id
}

func isRemote(kind uint32) bool {
	switch kind {
	case unix.NFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.V9FS_MAGIC,
		unix.AFS_FS_MAGIC, unix.OCFS2_SUPER_MAGIC, lustreMagic, gpfsMagic, gfs2Magic:
		return true
	}
	return false
}

// uniqueMountID returns 0 before Linux 6.8.
func uniqueMountID(dir string) uint64 {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_MNT_ID_UNIQUE, &stat)
	if err != nil || stat.Mask&unix.STATX_MNT_ID_UNIQUE == 0 {
		return 0
	}
	return stat.Mnt_id
}

// kernelEntry returns the file system's directory under /sys, or "".
func kernelEntry(dir string, kind uint32) string {
	switch kind {
	case unix.EXT4_SUPER_MAGIC:
		return entryIn("/sys/fs/ext4", deviceName(dir))
	case unix.XFS_SUPER_MAGIC:
		return entryIn("/sys/fs/xfs", deviceName(dir))
	case unix.F2FS_SUPER_MAGIC:
		return entryIn("/sys/fs/f2fs", deviceName(dir))
	case unix.BTRFS_SUPER_MAGIC:
		return entryIn("/sys/fs/btrfs", btrfsUUID(dir))
	case unix.NFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC:
		return entryIn("/sys/class/bdi", deviceNumber(dir))
	}
	return ""
}

func entryIn(parent, name string) string {
	if name == "" {
		return ""
	}
	return filepath.Join(parent, name)
}

func nameAndInode(path string) string {
	var stat unix.Stat_t
	err := unix.Stat(path, &stat)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s#%d", path, stat.Ino)
}

// deviceNumber returns "major:minor", or "".
func deviceNumber(dir string) string {
	var stat unix.Stat_t
	err := unix.Stat(dir, &stat)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev))
}

// deviceName returns a name such as "nvme1n1", or "".
func deviceName(dir string) string {
	device, err := os.Readlink("/sys/dev/block/" + deviceNumber(dir))
	if err != nil {
		return ""
	}
	return filepath.Base(device)
}

func btrfsUUID(dir string) string {
	f, err := os.Open(dir)
	if err != nil {
		return ""
	}
	defer f.Close()
	var info struct {
		_    [2]uint64
		uuid [16]byte
		_    [992]byte
	}
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), btrfsInfo, uintptr(unsafe.Pointer(&info)))
	if errno != 0 {
		return ""
	}
	u := info.uuid
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}
