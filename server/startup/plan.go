// Package startup describes work that a node does before it serves clients. Package server runs it.
// See docs/decisions/0105-redis-server.md.
//
// Invariants:
//
//   - No client is served before the steps of a [Plan] are done. Redis clients get LOADING, and others wait.
package startup

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/server/redisconf"
)

// ErrUsersPending makes the Redis front answer every command with LOADING: the node's users may not be those of its configuration yet.
var ErrUsersPending = errors.New("the node has not applied its users yet")

// Plan says how a node starts in place of redis-server.
type Plan struct {
	Steps Steps
	Front Front
	// AllowRemote lets the Redis and Sentinel ports listen on any address: the Steps require a login, or the operator has chosen it.
	AllowRemote bool
	// NoNativePort keeps that port closed. The cluster map still has its address.
	NoNativePort bool
	// JoinPassword admits a node without a certificate to a cluster with a password.
	JoinPassword string
	// NodeSettings replace what CONFIG SET has saved on this node, if they differ from the last start.
	NodeSettings map[string]int64
	// Listening is called when the ports are open, and Serving when the Steps are done.
	Listening, Serving func()
}

// Front is what the directives change in the node's port for Redis clients.
type Front struct {
	Dump    Dump
	ACLFile ACLFile // nil without the directive aclfile
	// Renamed has the new names of commands, or "" for those that clients cannot use. All are in lower case.
	Renamed map[string]string
	// Directives are those of redis.conf that are no settings of the cluster or the node.
	Directives *redisconf.Runtime
	// AllChannels is acl-pubsub-default allchannels.
	AllChannels bool
}

// Dump is the file that SAVE writes. Any goroutine may use it.
type Dump interface {
	// Write replaces the file by the present keys of a cluster. Its calls must not overlap.
	Write(context.Context, *client.Client) error
	// AtStop reports whether a clean stop writes the file, in a cluster of so many nodes. SetAtStop overrides that.
	AtStop(nodes int) bool
	SetAtStop(bool)
	// Points returns when the file is written without a command.
	Points() []SavePoint
	// Settings returns its directives, for CONFIG GET.
	Settings() map[string]string
}

// SavePoint is a pair of the directive save. A dump is due if the last one is so old, and lacks so many changes.
type SavePoint struct {
	Age     time.Duration
	Changes uint64
}

// LockedAdmin is an administrator without a password, so nobody can log in with it. A cluster needs an administrator, and Redis does not.
const LockedAdmin = "ringraft-locked"

// ACLFile is the file that ACL LOAD reads. Any goroutine may use it once the Steps are done. The methods take the cluster's users.
type ACLFile interface {
	// Load reads the file, and calls replace. That must leave the cluster with only the loaded and the kept users.
	Load(accounts []access.Account, replace func(loaded []User, kept []access.Account) error) error
	// Save keeps later loads from undoing the changes so far.
	Save(accounts []access.Account) error
}

// User is a line of an ACLFile.
type User struct {
	Name  string
	Rules []string // of ACL SETUSER
	Place string   // for errors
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
	Ready     func(context.Context) error
	Configure replaced.Configure
	// AccountOf returns the user that rules describe.
	AccountOf func(User) (access.Account, error)
}
