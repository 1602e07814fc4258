// Package startup describes work that a node does before it serves clients. Package server runs it.
// See docs/decisions/0105-redis-server.md.
package startup

import (
	"context"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/placement"
)

// Plan says how a node starts in place of redis-server.
type Plan struct {
	Steps Steps
	// AllowRemote lets the Redis and Sentinel ports listen on any address: the Steps require a login, or the operator has chosen it.
	AllowRemote bool
	// NoPeerPort and NoNativePort keep these ports closed. The cluster map still has their addresses.
	NoPeerPort, NoNativePort bool
	// NodeSettings replace what CONFIG SET has saved on this node, if they differ from the last start.
	NodeSettings map[string]int64
	// Listening is called when the ports are open, and Serving when the Steps are done.
	Listening, Serving func()
}

// Steps change the cluster. One goroutine calls them, in this order. An error stops the node.
type Steps interface {
	// UsersMatch reports whether ApplyUsers would leave these users as they are. If not, no port answers before ApplyUsers returns.
	UsersMatch([]access.Account) bool
	// Loads reports whether Prepare writes keys. If so, only the Redis port answers before Prepare returns.
	Loads() bool
	ApplyUsers(context.Context, Node) error
	// Prepare runs while Redis clients get LOADING.
	Prepare(context.Context, Node) error
}

// Node is the starting node, as the Steps see it.
type Node struct {
	ID string
	// Redis and Native lead to fronts that need no login, and never answer LOADING for the Steps.
	Redis, Native *Pipes
	Map           func() placement.Map
	// Ready waits until the node takes writes.
	Ready func(context.Context) error
}
