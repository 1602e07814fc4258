package caller

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// node sends requests to one node of the cluster.
type node interface {
	name() string
	// ask sends a call's request. It waits for the answer until a time, or until ctx ends. If there
	// is no answer, the error matches op.ErrUnavailable if nothing has happened,
	// op.ErrUnknownOutcome if something may have, and op.ErrRefused if no node would accept the
	// request.
	ask(ctx context.Context, until time.Time, a *call) (op.Result, error)
	// load returns how many requests wait for the node. ready is false if there is no connection.
	load() (waiting int, ready bool)
	// lost reports whether the last attempt to reach the node has failed.
	lost() bool
	// relays reports whether the node passes a request to the leader if it is asked to.
	relays() bool
}
