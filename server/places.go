package server

import (
	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/internal/budget"
)

const (
	// mostPlaces is the maximum number of connections for all clients of a node together.
	mostPlaces = 10_000
	// placeMemory is how many bytes of Config.ClientMemory there must be for each connection.
	placeMemory = 64 << 10
	// ownFiles is how many files a node with a few groups needs for itself.
	ownFiles = 64
)

// newBudget returns the memory limit for clients. A quarter of Config.ClientMemory is for garbage.
func newBudget(clientMemory int64) *budget.Budget {
	b := budget.New(clientMemory / 4 * 3)
	b.Garbage = clientMemory / 4
	return b
}

func openFiles() uint64 {
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil {
		return 1024 // most systems allow at least as many
	}
	return uint64(files.Cur)
}

// countPeerConns returns how many connections from members a node accepts, and as many from
// strangers. Together they use at most a quarter of the files.
func countPeerConns(files uint64) int { return int(max(8, min(256, files/8))) }

// countPlaces returns how many connections clients may have, if the process may open so many files.
// Half of the files are for the log, snapshots and other nodes.
func countPlaces(files uint64, clientMemory int64) int {
	most := min(mostPlaces, clientMemory/placeMemory)
	return int(max(1, min(files/2, files-min(files, ownFiles), uint64(most))))
}
