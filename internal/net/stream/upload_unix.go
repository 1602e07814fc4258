//go:build unix

package stream

import "syscall"

// View calls read with the value, unless the system cannot map its file. That takes only memory that the system can reclaim. read must
// not change or keep any of the bytes.
func (u *Upload) View(read func(value []byte)) {
	value, err := syscall.Mmap(int(u.Fd()), 0, u.Size, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return
	}
	read(value)
	_ = syscall.Munmap(value) // it fails only for what is no mapping
}
