package server

import (
	"cmp"
	"math"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/sys/sockets"
)

const (
	// mostPlaces is the maximum number of connections for all clients of a node together, unless maxclients is set.
	mostPlaces = 10_000
	// placeMemory is how many bytes of Config.ClientMemory there must be for each connection that a node always takes.
	placeMemory = 64 << 10
	// idleMemory is how many bytes an idle connection takes without TLS. The fronts charge that much.
	idleMemory = 32 << 10
	// ownFiles is how many files a node with a few groups needs for itself.
	ownFiles = 64
	// reservedFiles is how many files maxclients must leave, unless that is more than half of them.
	reservedFiles = 2048
	// mostUploads is how many of these may hold values that are arriving.
	mostUploads = 256
)

// newBudget returns the memory limit for clients. A quarter of Config.ClientMemory is for garbage.
func newBudget(clientMemory int64) *budget.Budget {
	b := budget.New(budgetLimit(clientMemory))
	b.Garbage = clientMemory / 4
	b.MaxUploads = int(min(mostUploads, openFiles()/16))
	return b
}

func budgetLimit(clientMemory int64) int64 { return clientMemory / 4 * 3 }

// openPlaces limits the connections. fixed replaces the default limit, unless it is 0.
func (n *Node) openPlaces(fixed int) {
	n.places = stream.NewPlaces(cmp.Or(fixed, countPlaces(openFiles(), n.cfg.ClientMemory)), n.log)
	n.places.Reserve(spareFiles(openFiles()))
	n.places.AllowUpTo(mostClients(openFiles()), n.budgetExtraPlaces)
	if fixed == 0 {
		n.places.AllowByMemory(mostPlaces)
	}
	shares := n.cfg.shares()
	if shares.Total == 0 {
		n.places.SetAffordable(2 * mostPlaces) // with those of the Sentinel
		return
	}
	n.sockets = &sockets.Set{Share: shares.ForSockets()}
}

// budgetExtraPlaces raises the budget for the connections that Config.ClientMemory does not cover. A borrowed place brings no memory for
// requests.
func (n *Node) budgetExtraPlaces(taken, borrowed int) {
	n.memory.SetLimits(budgetLimit(n.cfg.ClientMemory+int64(taken-borrowed)*placeMemory)+int64(borrowed)*idleMemory, 0)
}

// extraPlaceMemory returns how many bytes these have.
func (n *Node) extraPlaceMemory() int64 { return n.memory.Limit() - budgetLimit(n.cfg.ClientMemory) }

// mostClients returns the highest value of maxclients, if the process may open so many files.
func mostClients(files uint64) int { return int(min(files-min(files, reservedFiles), math.MaxInt32)) }

// spareFiles returns how many of the node's own files the clients of its Sentinel may use.
func spareFiles(files uint64) int { return int(min(reservedFiles/2, (files-min(files, ownFiles))/4)) }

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

// countPlaces returns how many connections clients may always have, if the process may open so many files.
// Half of the files are for the log, snapshots and other nodes.
func countPlaces(files uint64, clientMemory int64) int {
	most := min(mostPlaces, clientMemory/placeMemory)
	return int(max(1, min(files/2, files-min(files, ownFiles), uint64(most))))
}
