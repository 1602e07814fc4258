package stream

import (
	"log/slog"
	"sync"
	"time"
)

// Pool is a set of places. A full pool takes none from another one.
type Pool int

// The pools.
const (
	Clients         Pool = iota // of the Redis, native and HTTP ports together; its limit is maxclients
	SentinelClients             // of the Sentinel port
	RedisAdmins                 // administrators at the Redis ports, while Clients is full
	NativeAdmins                // likewise at the native port
	numPools
)

const (
	// LoginTime is how long a connection keeps a scarce place without logging in.
	LoginTime = 5 * time.Second
	// A pool for administrators has between these numbers of places.
	minAdmins, maxAdmins = 2, 32
)

// Places limits the number of client connections of a node. Each connection takes one of the files
// that the process may open, and the log, snapshots and other nodes need files, too.
// See docs/decisions/0096-memory-of-nodes.md.
type Places struct {
	usual  int // the first limit of Clients, for which there is always memory
	most   int // the highest one
	spare  int // see Reserve
	logger *slog.Logger
	extra  func(taken, borrowed int) // see AllowUpTo; may be nil

	mu         sync.Mutex
	limit      int  // of Clients
	elastic    bool // see AllowByMemory
	affordable int  // see SetAffordable
	taken      [numPools]int
	full       [numPools]bool // the log says so
	reported   int            // to extra
}

// NewPlaces returns places for limit clients, at least one.
func NewPlaces(limit int, logger *slog.Logger) *Places {
	return &Places{usual: limit, most: limit, limit: limit, logger: logger}
}

// Reserve opens the pools other than Clients. files is how many the process has to spare if Clients is at its highest limit. Call it
// before the first use.
func (p *Places) Reserve(files int) { p.spare = max(files, 1) }

// AllowUpTo lets SetLimit raise the limit. extra gets each change of how many places are taken beyond the first limit, and how many are
// Borrowed. It must not block. Call it before the first use.
func (p *Places) AllowUpTo(most int, extra func(taken, borrowed int)) {
	p.most = max(most, p.usual)
	p.extra = extra
}

// AllowByMemory raises the limit, up to Most. Until SetLimit, the places beyond the first limit exist only as far as SetAffordable says.
// Call it after AllowUpTo, and before the first use.
func (p *Places) AllowByMemory(limit int) {
	p.limit = min(max(limit, p.usual), p.most)
	p.elastic = true
}

// SetAffordable says for how many places beyond the first limit there is memory.
func (p *Places) SetAffordable(extra int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.affordable = extra
}

// Borrowed returns how many taken places depend on SetAffordable, and how many do not.
func (p *Places) Borrowed() (borrowed, others int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	borrowed = p.borrowedLocked()
	for _, taken := range p.taken {
		others += taken
	}
	return borrowed, others - borrowed
}

func (p *Places) borrowedLocked() int {
	if !p.elastic {
		return 0
	}
	return p.beyondUsualLocked(Clients) + p.beyondUsualLocked(SentinelClients)
}

func (p *Places) beyondUsualLocked(pool Pool) int {
	if pool == SentinelClients {
		return max(p.taken[pool]-sentinelShare(p.usual), 0)
	}
	return max(p.taken[pool]-p.usual, 0)
}

// Most returns the highest limit.
func (p *Places) Most() int { return p.most }

// Limit returns the number of places that Clients has now.
func (p *Places) Limit() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sizeLocked(Clients)
}

// SetLimit changes it, up to Most. Connections that have a place keep it.
func (p *Places) SetLimit(limit int) {
	if limit > p.most {
		p.logger.Warn("maxclients is lowered, because the process may open too few files; raise ulimit -n", "places", p.most)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = min(limit, p.most)
	p.elastic = false
}

// Taken returns how many places in Clients are taken.
func (p *Places) Taken() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.taken[Clients]
}

// Scarce reports whether Clients is nearly full.
func (p *Places) Scarce() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.scarceLocked(Clients)
}

func (p *Places) scarceLocked(pool Pool) bool { return p.taken[pool] > p.sizeLocked(pool)*7/8 }

func (p *Places) sizeLocked(pool Pool) int {
	switch {
	case pool == Clients && p.elastic:
		withMemory := p.usual + max(p.affordable-p.beyondUsualLocked(SentinelClients), 0)
		return min(p.limit, withMemory, p.most+p.spare-p.taken[SentinelClients])
	case pool == Clients:
		return p.limit
	case p.spare == 0:
		return 0
	case pool == SentinelClients && p.elastic:
		withMemory := sentinelShare(p.usual) + max(p.affordable-p.beyondUsualLocked(Clients), 0)
		return min(sentinelShare(p.limit), withMemory, p.most+p.spare-max(p.usual, p.taken[Clients]))
	case pool == SentinelClients:
		return min(sentinelShare(max(p.usual, p.limit)), p.most-p.limit+p.spare)
	}
	return max(minAdmins, min(maxAdmins, p.spare/8))
}

// sentinelShare returns how many connections to a Sentinel go with so many others. A program has one for a whole pool.
func sentinelShare(clients int) int { return (clients + 1) / 2 }

// Take takes a place until Leave. It reports false if the pool is full.
func (p *Places) Take(pool Pool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	size := p.sizeLocked(pool)
	if p.taken[pool] < size {
		p.taken[pool]++
		p.reportExtraLocked()
		return true
	}
	if !p.full[pool] && pool <= SentinelClients {
		p.full[pool] = true
		p.logger.Warn("too many connections"+pool.inLog()+": refusing new ones. Look for connection leaks, or raise --memory, maxclients and ulimit -n", "places", size)
	}
	return false
}

// Replace takes a place although the pool is full. The caller ends another connection, which frees one.
func (p *Places) Replace(pool Pool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken[pool]++
	p.reportExtraLocked()
}

// Leave frees a place.
func (p *Places) Leave(pool Pool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken[pool]--
	p.reportExtraLocked()
	if p.full[pool] && !p.scarceLocked(pool) { // not at the first one: the log would have a line for each client
		p.full[pool] = false
		p.logger.Info("accepting connections again"+pool.inLog(), "places", p.sizeLocked(pool), "taken", p.taken[pool])
	}
}

func (pool Pool) inLog() string {
	if pool == SentinelClients {
		return " at the Sentinel port"
	}
	return ""
}

func (p *Places) reportExtraLocked() {
	extra := max(0, p.taken[Clients]+p.taken[SentinelClients]-p.usual)
	if p.extra != nil && extra != p.reported {
		p.reported = extra
		p.extra(extra, min(p.borrowedLocked(), extra))
	}
}
