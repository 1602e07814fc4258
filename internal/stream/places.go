package stream

import (
	"log/slog"
	"net"
	"sync"
	"time"
)

// Places limits the number of client connections of a node. Each connection takes one of the files
// that the process may open, and the log, snapshots and other nodes need files, too.
//
// If all places are taken, a new connection replaces an idle one. If none is idle, the new
// connection is refused.
type Places struct {
	usual  int // the first limit
	most   int // the highest one
	logger *slog.Logger
	extra  func(taken int) // see AllowUpTo; may be nil

	mu    sync.Mutex
	limit int
	taken map[Holder]struct{}
	full  bool // the log says so
}

// Holder is a connection that has a place.
type Holder interface {
	// Idle returns how long the node has been waiting for the client, or 0 if the connection is not
	// idle for long enough to be closed.
	Idle() time.Duration
	// GiveWay closes the connection soon, because another one needs its place. It does not block.
	GiveWay()
}

// NewPlaces returns places for limit connections, at least one.
func NewPlaces(limit int, logger *slog.Logger) *Places {
	return &Places{usual: limit, most: limit, limit: limit, logger: logger, taken: map[Holder]struct{}{}}
}

// Limit returns the number of places.
func (p *Places) Limit() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.limit
}

// AllowUpTo lets SetLimit raise the limit. extra gets each change of how many places are taken beyond the first limit, and must not block.
// Call it before the first use.
func (p *Places) AllowUpTo(most int, extra func(taken int)) {
	p.most = max(most, p.usual)
	p.extra = extra
}

// Most returns the highest limit.
func (p *Places) Most() int { return p.most }

// SetLimit changes the number of places, up to Most. Connections that have one keep it.
func (p *Places) SetLimit(limit int) {
	if limit > p.most {
		p.logger.Warn("maxclients is lowered, because the process may open too few files; raise ulimit -n", "places", p.most)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = min(limit, p.most)
}

func (p *Places) reportExtraLocked() {
	if p.extra != nil && len(p.taken) >= p.usual {
		p.extra(len(p.taken) - p.usual)
	}
}

// Taken returns how many are taken.
func (p *Places) Taken() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.taken)
}

// Take gives g a place until Leave. It reports false if all are taken.
func (p *Places) Take(g Holder) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.taken) >= p.limit {
		idle := p.idlestLocked()
		if !p.full {
			p.full = true
			p.logger.Warn("too many connections: closing idle ones and refusing new ones. Look for connection leaks, or raise maxclients and ulimit -n", "places", p.limit)
		}
		if idle == nil {
			return false
		}
		delete(p.taken, idle)
		idle.GiveWay()
	}
	p.taken[g] = struct{}{}
	p.reportExtraLocked()
	return true
}

// Leave frees g's place. It may be called again.
func (p *Places) Leave(g Holder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.taken, g)
	p.reportExtraLocked()
	if p.full && len(p.taken) <= p.limit*7/8 { // not at the first one: the log would have a line for each client
		p.full = false
		p.logger.Info("accepting connections again", "places", p.limit, "taken", len(p.taken))
	}
}

// looks is how many connections are looked at to find an idle one. So a flood of clients costs
// little, and where most connections are idle, one of the idlest is found.
const looks = 32

// idlestLocked returns the idlest of some connections, nil if none of them is idle.
func (p *Places) idlestLocked() (idlest Holder) {
	longest, looked := time.Duration(0), 0
	for g := range p.taken { // begins anywhere
		if idle := g.Idle(); idle > longest {
			longest, idlest = idle, g
		}
		if looked++; looked == looks {
			break
		}
	}
	return idlest
}

// patience is how long a client of the Redis or native protocol may be silent before its
// connection gives way. Pools keep connections open that they use now and then.
const patience = time.Minute

// socketHolder is a connection of an [Acceptor].
type socketHolder struct{ net.Conn }

func (g socketHolder) Idle() time.Duration {
	if silent := silence(g.Conn); silent >= patience {
		return silent
	}
	return 0
}

// GiveWay closes the socket. Whoever reads from it learns that its client is gone.
func (g socketHolder) GiveWay() { _ = g.Close() }
