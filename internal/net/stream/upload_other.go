//go:build !unix

package stream

// View does nothing: no node runs on this system.
func (u *Upload) View(func(value []byte)) {}
