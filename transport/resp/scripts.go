package resp

import (
	"container/list"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

const (
	// A node stores at most maxScripts scripts, in maxScriptBytes of memory. It removes the least
	// recently used ones first.
	maxScripts     = 1024
	maxScriptBytes = 32 << 20
)

// scripts are the scripts that this node has loaded, by the SHA-1 of their texts, and the Lua
// machines that run them. See sharedscripts.go for those of other nodes.
type scripts struct {
	pool *script.Pool

	mu    sync.Mutex
	bySHA map[string]*list.Element
	used  *list.List // of *script.Script, the most recently used first
	bytes int        // their memory
}

// newScripts returns an empty store. Running scripts may use half of the memory for clients, at
// most 256 MiB.
func newScripts(memory *budget.Budget) *scripts {
	pool := script.NewPool()
	if memory != nil {
		pool.Share(min(memory.Limit()/2, 256<<20), memory.Open(nil).Add)
	}
	return &scripts{pool: pool, bySHA: map[string]*list.Element{}, used: list.New()}
}

// find returns the script with this SHA-1, in upper or lower case, or nil.
func (s *scripts) find(sha string) *script.Script {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.bySHA[strings.ToLower(sha)]
	if e == nil {
		return nil
	}
	s.used.MoveToFront(e)
	return e.Value.(*script.Script)
}

// load compiles a text for a user and stores the script, unless it is stored already.
func (s *scripts) load(ctx context.Context, text string, u *access.User) (*script.Script, error) {
	if known := s.find(script.SHA(text)); known != nil {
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

func (s *scripts) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.bySHA)
	s.used.Init()
	s.bytes = 0
}

const errNoScript = wire.Error("NOSCRIPT No matching script. Please use EVAL.")

func scriptCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "script", Arity: -2, Flags: command.NoScript | command.ForScripts, Summary: "Keeps Lua scripts."}, subcommands: []subcommand{
			{"exists", -3, scriptExists},
			{"flush", -2, scriptFlush},
			{"kill", 2, failWith("NOTBUSY No scripts in execution right now.")},
			{"load", 3, scriptLoad},
		}},
	}
}

func scriptExists(c *conn, q command.Request, r *wire.Reply) error {
	r.Array(len(q.Args) - 1)
	for _, sha := range q.Args[1:] {
		r.Flag(c.server.scripts.find(string(sha)) != nil)
	}
	return nil
}

func scriptFlush(c *conn, q command.Request, r *wire.Reply) error {
	if !isFlushMode(q.Args[1:]) {
		return wire.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	c.server.scripts.clear()
	ctx, cancel := c.limited()
	defer cancel()
	c.server.tellScripts(ctx, scriptNews{Flush: true})
	r.OK()
	return nil
}

func scriptLoad(c *conn, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	s, err := c.server.scripts.load(ctx, string(q.Args[1]), c.session.User)
	if err == nil {
		c.server.tellScripts(ctx, scriptNews{Loaded: s.Text})
		r.Text(s.SHA)
	}
	return err
}
