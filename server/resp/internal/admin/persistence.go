package admin

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// SAVE, BGSAVE and LASTSAVE. Only a node in place of redis-server has a dump.

const (
	errSaving = wire.Error("ERR Background save already in progress")
	errNoDump = wire.Error("ERR this node writes no dump; use ringraft snapshot save, or redis-cli --rdb")
)

// saves is the state of the dump.
type saves struct {
	running atomic.Bool
	failed  atomic.Bool  // the last one
	last    atomic.Int64 // the end of the last success, in Unix seconds
	// saved has the changes that the dump has. It is nil until the first success.
	saved atomic.Pointer[changeCounts]
}

// beginSave writes the dump in the background. The channel gets the outcome.
func (s *Server) beginSave() (<-chan error, error) {
	if s.Dump == nil {
		return nil, errNoDump
	}
	idle := s.saves.running.CompareAndSwap(false, true)
	if !idle {
		return nil, errSaving
	}
	outcome := make(chan error, 1)
	s.Background(func(ctx context.Context) {
		changes := s.countChanges(ctx)
		err := s.Dump.Write(ctx, direct.Within(s.Cluster, new(caller.Seen), access.System))
		if err == nil {
			s.saves.saved.Store(&changes)
			s.saves.last.Store(max(s.Cluster.Now().Unix(), s.lastSaved().Unix()+1)) // programs wait for a change
		}
		s.saves.failed.Store(err != nil)
		s.saves.running.Store(false)
		outcome <- err
	})
	return outcome, nil
}

func (s *Server) saveDump() error {
	outcome, err := s.beginSave()
	if err != nil {
		return err
	}
	if err := <-outcome; err != nil {
		return wire.Error("ERR " + err.Error())
	}
	return nil
}

// info returns the lines of INFO persistence about the dump.
func (s *saves) info() []string {
	running, status := "rdb_bgsave_in_progress:0", "rdb_last_bgsave_status:ok"
	if s.running.Load() {
		running = "rdb_bgsave_in_progress:1"
	}
	if s.failed.Load() {
		status = "rdb_last_bgsave_status:err"
	}
	return []string{running, status}
}

// SavesEachWrite reports whether the setting durability is disk.
func (s *Server) SavesEachWrite() bool { return s.Cluster.Map().Settings.Durability == 0 }

// Save is SAVE.
func Save(c *Client, _ command.Request, r *wire.Reply) error {
	if err := c.Server.saveDump(); err != nil {
		return err
	}
	r.OK()
	return nil
}

// BackgroundSave is BGSAVE. Programs then wait for a later LASTSAVE.
func BackgroundSave(c *Client, q command.Request, r *wire.Reply) error {
	if len(q.Args) > 1 || len(q.Args) == 1 && !strings.EqualFold(string(q.Args[0]), "schedule") {
		return wire.ErrSyntax
	}
	if _, err := c.Server.beginSave(); err != nil {
		return err
	}
	r.Simple("Background saving started")
	return nil
}

// LastSave is LASTSAVE.
func LastSave(c *Client, _ command.Request, r *wire.Reply) error {
	r.Integer(c.Server.lastSaved().Unix())
	return nil
}

// lastSaved returns when the dump was written.
func (s *Server) lastSaved() time.Time {
	if last := s.saves.last.Load(); last != 0 {
		return time.Unix(last, 0)
	}
	return s.started // as in a Redis that has never saved
}
