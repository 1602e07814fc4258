package sizing

// ForSockets returns the bytes for the kernel's socket buffers, in each direction. They lie between the Ceiling and Total.
func (s Shares) ForSockets() int64 { return 8*mib + s.Total/64 }

// SocketLimit returns how many bytes these buffers may really have, while the Go runtime has so many.
func (s Shares) SocketLimit(runtime int64) int64 {
	const codeAndMargin = 48 * mib
	return max(s.Total-s.Files-runtime-codeAndMargin, 2*s.ForSockets())
}

// ForConnections returns the bytes for connections beyond those that Clients covers: a part of Working, and what the records leave. Open
// connections may keep more than new ones get, so that no small change closes one.
func (s Shares) ForConnections(u RecordUse) (toOpen, toKeep int64) {
	committed := u.Total().Committed
	unused := max(s.Records-committed/8*9, s.Records-max(u.Held, committed), 0)
	working := max(min(s.Total/8*3-96*mib, s.Total/16+64*mib), 8*mib) // with more, the garbage collector would never pause
	return unused + working/2, unused + working/3*2
}
