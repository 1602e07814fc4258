package loadgen

import (
	"context"
	"strconv"
)

// Store is what a load runs on.
type Store interface {
	// Caller returns the n-th caller.
	Caller(n int) Caller
	// Groups is the number of parts of the store that can fail independently, at least 1.
	Groups() int
	// Group returns the part that key belongs to, from 0.
	Group(key []byte) int
	// HasOwnConnections reports whether each caller has connections that no other one uses.
	HasOwnConnections() bool
}

// Caller sends requests to a store. One goroutine uses it at a time.
type Caller interface {
	// Do sends the requests together, waits for their answers, and sets each Err. It has a deadline
	// of its own. ctx does not interrupt a write, because its outcome would be unknown.
	Do(ctx context.Context, batch []Request)
	// Close frees what the caller holds. It may be called again.
	Close() error
}

// Request is one read or write of a load.
type Request struct {
	Read  bool
	Key   []byte // the load's, which uses it again
	Value []byte // of a write; others share it
	// Err is why there is no answer. "No such key" is an answer. Err matches op.ErrUnknownOutcome
	// if a write may have happened.
	Err error

	start int64 // ns from the measurement's start: when it was sent, or due
}

// AppendKey appends the name of the n-th key.
func AppendKey(b []byte, n int) []byte {
	return strconv.AppendInt(append(b, "bench:"...), int64(n), 10)
}
