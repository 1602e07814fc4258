// Package scripts keeps the compiled Lua scripts of a node, and shares them with the other nodes.
package scripts

import (
	"container/list"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

const (
	// A node stores at most maxScripts scripts, in maxScriptBytes of memory. It removes the least
	// recently used ones first.
	maxScripts     = 1024
	maxScriptBytes = 32 << 20
)

// Cache has the scripts that this node has loaded, by the SHA-1 of their texts, and the Lua
// machines that run them. See sharing.go for those of other nodes.
type Cache struct {
	pool    *script.Pool
	loads   *peers.Calls
	flushes *peers.Calls // apart, so that many loads cannot crowd out a flush

	mu    sync.Mutex
	bySHA map[string]*list.Element
	used  *list.List // of *script.Script, the most recently used first
	bytes int        // their memory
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
		loads:   peers.NewCalls(others, maxCalls),
		flushes: peers.NewCalls(others, maxCalls),
		bySHA:   map[string]*list.Element{},
		used:    list.New(),
	}
}

// Pool returns the Lua machines.
func (s *Cache) Pool() *script.Pool { return s.pool }

// Find returns the script with this SHA-1, in upper or lower case, or nil.
func (s *Cache) Find(sha string) *script.Script {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.bySHA[strings.ToLower(sha)]
	if e == nil {
		return nil
	}
	s.used.MoveToFront(e)
	return e.Value.(*script.Script)
}

// Load compiles a text for a user and stores the script, unless it is stored already.
func (s *Cache) Load(ctx context.Context, text string, u *access.User) (*script.Script, error) {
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
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bySHA[made.SHA] == nil {
		s.bySHA[made.SHA] = s.used.PushFront(made)
		s.bytes += made.Size()
	}
	for s.used.Len() > maxScripts || s.bytes > maxScriptBytes && s.used.Len() > 1 {
		oldest := s.used.Remove(s.used.Back()).(*script.Script)
		delete(s.bySHA, oldest.SHA)
		s.bytes -= oldest.Size()
	}
	return made, nil
}

func (s *Cache) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.bySHA)
	s.used.Init()
	s.bytes = 0
}
