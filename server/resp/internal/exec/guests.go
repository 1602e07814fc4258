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

// WrittenCollections returns the keys of the collections that the running unit has written, and that still exist.
func (t *Tx) WrittenCollections() (keys [][]byte) {
	listed := map[*entry]bool{}
	for _, e := range t.written {
		if e.written && e.present && e.Tree && !listed[e] {
			listed[e] = true
			keys = append(keys, e.key)
		}
	}
	return keys
}

// dismissGuests tells the guests that the transaction is dropped.
func (t *Tx) dismissGuests() {
	for _, g := range t.guests {
		g.end(errAlone)
	}
}

// tellGuests passes on the result of the commit.
func (x *Executor) tellGuests(t *Tx, res *op.Result) {
	for _, g := range t.guests {
		if res.Unmet {
			g.end(errContention())
			continue
		}
		g.seen.Join(&x.seen)
		g.end(res.Err)
	}
}
