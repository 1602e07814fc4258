//go:build !linux

package headroom

import "errors"

// mappedFile exists only on Linux.
type mappedFile struct{}

func newMappedFile(string, int64) (*mappedFile, error) { return nil, errors.New("that needs Linux") }

func (*mappedFile) grow(int) ([]byte, error) { return nil, errors.ErrUnsupported }
func (*mappedFile) noteUse(int)              {}
func (*mappedFile) close()                   {}

// Resident returns 0: only Linux tells the bytes of this process in memory.
func Resident() int64 { return 0 }

func isInMemory(string) bool     { return false }
func isWritableDisk(string) bool { return false }
