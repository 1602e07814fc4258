// Package scripts keeps the compiled Lua scripts of a node, and shares them with the other nodes.
//
// Invariants:
//
//   - EVAL never evicts a script of SCRIPT LOAD.
//   - A node that lacks the script of an EVALSHA asks the others before it fails.
package scripts

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// The scripts of SCRIPT LOAD and those of EVAL are evicted apart, the least recently used first.
const (
	maxLoaded    = 1 << 16
	maxEvaluated = 1024
	// maxScriptBytes is the memory of both kinds. EVAL gets what the loaded scripts leave, but at least leastEvaluatedBytes.
	maxScriptBytes      = 32 << 20
	leastEvaluatedBytes = 2 << 20
)

// Cache has the scripts that this node has loaded, by the SHA-1 of their texts, and the Lua
// machines that run them. See sharing.go for those of other nodes.
type Cache struct {
	pool    *script.Pool
	others  *peers.Set
	loads   *peers.Calls
	flushes *peers.Calls // apart, so that many loads cannot crowd out a flush

	mu                sync.Mutex
	loaded, evaluated recencyList // no script is in both
}

// New returns an empty cache. Running scripts may use half of the memory for clients, at
// most 256 MiB.
func New(others *peers.Set, memory *budget.Budget) *Cache {
	pool := script.NewPool()
	if memory != nil {
		pool.Share(min(memory.Limit()/2, 256<<20), memory.Open(nil).Add)
	}
	return &Cache{
		pool:    pool,
		others:  others,
		loads:   peers.NewCalls(others, maxCalls),
		flushes: peers.NewCalls(others, maxCalls),
	}
}

// Pool returns the Lua machines.
func (s *Cache) Pool() *script.Pool { return s.pool }

// Find returns the script with this SHA-1, in upper or lower case, or nil.
func (s *Cache) Find(sha string) *script.Script {
	s.mu.Lock()
	defer s.mu.Unlock()
	sha = strings.ToLower(sha)
	found := s.loaded.use(sha)
	if found == nil {
		return s.evaluated.use(sha)
	}
	return found
}

// Load compiles a text for SCRIPT LOAD. Only other loaded scripts can evict it.
func (s *Cache) Load(ctx context.Context, text string, u *access.User) (*script.Script, error) {
	compiled, err := s.compile(ctx, text, u)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evaluated.remove(compiled.SHA)
	s.loaded.add(compiled)
	s.trimLocked()
	return compiled, nil
}

// ForEval compiles a text for EVAL, and keeps the script while it is in use.
func (s *Cache) ForEval(ctx context.Context, text string, u *access.User) (*script.Script, error) {
	compiled, err := s.compile(ctx, text, u)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded.has(compiled.SHA) {
		s.evaluated.add(compiled)
		s.trimLocked()
	}
	return compiled, nil
}

func (s *Cache) trimLocked() {
	s.loaded.trim(maxLoaded, maxScriptBytes)
	s.evaluated.trim(maxEvaluated, max(maxScriptBytes-s.loaded.bytes, leastEvaluatedBytes))
}

// compile returns the stored script with a text, or else a new one.
func (s *Cache) compile(ctx context.Context, text string, u *access.User) (*script.Script, error) {
	if known := s.Find(script.SHA(text)); known != nil {
		return known, nil
	}
	made, err := s.pool.Compile(ctx, text, u.SpendScript)
	switch {
	case ctx.Err() != nil:
		return nil, wire.ErrLate
	case errors.Is(err, access.ErrLimit):
		return nil, wire.OverLimit(err)
	case len(text) > script.MaxSource:
		return nil, wire.LimitError(err.Error())
	case err != nil:
		return nil, wire.Error(err.Error())
	}
	return made, nil
}

func (s *Cache) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = recencyList{}
	s.evaluated = recencyList{}
}

func (s *Cache) isLoaded(known *script.Script) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loaded.has(known.SHA)
}
