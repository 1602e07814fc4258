//go:build !linux

package stream

// shutDown cannot look behind unread bytes on this system.
func shutDown(uintptr) bool { return false }
