package sizing

import (
	"encoding/binary"
	"syscall"
)

// memoryWithoutProc returns the bytes of the machine's memory, or 0.
func memoryWithoutProc() int64 {
	raw, _ := syscall.Sysctl("hw.memsize") // empty after an error, and without its last byte if that is 0
	var b [8]byte
	copy(b[:], raw)
	return int64(binary.LittleEndian.Uint64(b[:]))
}
