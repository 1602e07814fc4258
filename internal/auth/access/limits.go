package access

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
)

// Limits are what all clients of a user together may take of one node. 0 is no limit. Administrators have none.
type Limits struct {
	Conns  int   `codec:"conns,omitempty" json:"max_connections,omitempty"`
	Memory int64 `codec:"memory,omitempty" json:"max_memory,omitempty"` // bytes, of requests and answers
	Rate   int   `codec:"rate,omitempty" json:"max_rate,omitempty"`     // requests per second
	// Scripts is how long the user's scripts may use a processor, in ms per second.
	Scripts int `codec:"scripts,omitempty" json:"max_script_ms,omitempty"`
}

const (
	minMemory = 1 << 20       // bytes: some connections, and their small requests
	maxRate   = 1_000_000_000 // one per ns
	maxMillis = 1_000_000     // a thousand processors
)

func (l Limits) check() error {
	switch {
	case l.Conns < 0 || l.Conns > 1<<31-1:
		return fmt.Errorf("the limit of connections is %d; it cannot be negative, or over %d", l.Conns, 1<<31-1)
	case l.Memory != 0 && l.Memory < minMemory:
		return fmt.Errorf("the limit of memory is %d bytes; it must be at least %d, or 0 for none", l.Memory, minMemory)
	case l.Rate < 0 || l.Rate > maxRate:
		return fmt.Errorf("the limit of requests per second is %d; it must lie between 0 and %d", l.Rate, maxRate)
	case l.Scripts < 0 || l.Scripts > maxMillis:
		return fmt.Errorf("the limit of scripts is %d ms per second; it must lie between 0 and %d", l.Scripts, maxMillis)
	}
	return nil
}

// ErrLimit means that a user has reached a limit. The request may be sent again later.
var ErrLimit = errors.New("over a limit of this user")

// Seat counts a connection and its memory for the user.
func (u *User) Seat(a *budget.Account) error {
	if a.Join(u.clients) != nil {
		return fmt.Errorf("%w: %s has %d connections to this node already", ErrLimit, u.name, u.rights.Load().Conns)
	}
	return nil
}

// Rationed reports whether the requests of the user are counted. Then each must be passed to [User.Spend].
func (u *User) Rationed() bool { return u.current().Rate > 0 }

// Spend counts a request. The error is ErrLimit if there were too many in the last second.
func (u *User) Spend() error {
	rate := u.current().Rate
	if rate > 0 && !u.requests.take(time.Second/time.Duration(rate), false) {
		return fmt.Errorf("%w: %s may send %d requests per second to this node", ErrLimit, u.name, rate)
	}
	return nil
}

// SpendScript counts for how long a script of the user has used a processor. The error is ErrLimit if that was too long: then the script must
// end, and no other one begin.
func (u *User) SpendScript(used time.Duration) error {
	limit := u.current().Scripts
	if limit == 0 || u.scripts.take(used*1000/time.Duration(limit), true) {
		return nil
	}
	return fmt.Errorf("%w: the scripts of %s may run for %d ms per second on this node", ErrLimit, u.name, limit)
}

// ration is something of which a user gets the same amount each second. What the user did not need in a second is gone.
type ration struct {
	begun time.Time    // has the monotonic clock: the wall clock can be set back
	used  atomic.Int64 // until when, in ns since begun
}

// take uses as much as the user gets in that time, and reports whether there was so much. If not, it uses nothing, unless it must.
func (r *ration) take(worth time.Duration, must bool) bool {
	for {
		now, used := int64(time.Since(r.begun)), r.used.Load()
		next := max(used, now-int64(time.Second)) + int64(worth)
		if next > now && !must {
			return false
		}
		if r.used.CompareAndSwap(used, next) {
			return next <= now
		}
	}
}
