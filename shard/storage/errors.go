package storage

import "errors"

// Why a data directory or a replica is refused. Errors wrap these and say what to do.
var (
	// ErrLocked: another process has the directory open.
	ErrLocked = errors.New("locked by another process")
	// errForeign: the directory belongs to another node.
	errForeign = errors.New("belongs to another node")
	// errNewer: a newer version of the program wrote it.
	errNewer = errors.New("written in a newer format")
	// ErrDamaged: something that was written is missing or not as it was written.
	ErrDamaged = errors.New("damaged")
	// errFormed: the node already belongs to a cluster.
	errFormed = errors.New("already formed")
	// errClosed: the replica or its directory was closed.
	errClosed = errors.New("storage is closed")
)
