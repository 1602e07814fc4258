package exec

import (
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// A unit can run commands of other clients in its transaction: a push takes the pop of a blocked client along.

// guest is such a client.
type guest struct {
	seen *caller.Seen
	end  func(err *op.Error)
}

// RunAs calls run with the rights of another user.
func (t *Tx) RunAs(user *access.User, run func()) {
	host := t.user
	t.user = user
	run()
	t.user = host
}

// AddGuest calls end with the outcome of the running unit: nil after its commit, which seen then includes. The unit must not roll back
// afterwards. end must not block.
func (t *Tx) AddGuest(seen *caller.Seen, end func(err *op.Error)) {
	t.guests = append(t.guests, guest{seen: seen, end: end})
}

// guests learn the outcome of their transaction exactly once.
type guests []guest

// dismiss tells them that the transaction is dropped.
func (all guests) dismiss() {
	for _, g := range all {
		g.end(errAlone)
	}
}

// finish passes on the result of the commit. seen includes that commit.
func (all guests) finish(res *op.Result, seen *caller.Seen) {
	for _, g := range all {
		if res.Unmet {
			g.end(errContention())
			continue
		}
		g.seen.Join(seen)
		g.end(res.Err)
	}
}
