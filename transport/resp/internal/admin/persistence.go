package admin

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// SAVE, BGSAVE and LASTSAVE. In place of redis-server, they concern its dump. Otherwise they only tell that each write is on disk.

const errSaving = wire.Error("ERR Background save already in progress")

// saves is the state of the dump.
type saves struct {
	running atomic.Bool
	failed  atomic.Bool  // the last one
	last    atomic.Int64 // the end of the last success, in Unix seconds
}

// beginSave writes the dump in the background. The channel gets the outcome.
func (s *Server) beginSave() (<-chan error, error) {
	idle := s.saves.running.CompareAndSwap(false, true)
	if !idle {
		return nil, errSaving
	}
	outcome := make(chan error, 1)
	s.Background(func(ctx context.Context) {
		err := s.Dump.Write(ctx, client.Within(s.Cluster, new(caller.Seen), access.System))
		if err == nil {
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
	switch {
	case c.Server.Dump != nil:
		if err := c.Server.saveDump(); err != nil {
			return err
		}
	case !c.Server.SavesEachWrite():
		return errNotDurable("SAVE")
	}
	r.OK()
	return nil
}

// errNotDurable refuses to save at a weaker durability. One sync would promise nothing: after a power cut, such a replica is outdated.
func errNotDurable(name string) error {
	return wire.Error("ERR " + name + " needs the setting durability disk. For a copy of the data, use ringraft snapshot save")
}

// BackgroundSave is BGSAVE. Programs then wait for a later LASTSAVE.
func BackgroundSave(c *Client, q command.Request, r *wire.Reply) error {
	switch {
	case len(q.Args) > 1 || len(q.Args) == 1 && !strings.EqualFold(string(q.Args[0]), "schedule"):
		return wire.ErrSyntax
	case c.Server.Dump != nil:
		if _, err := c.Server.beginSave(); err != nil {
			return err
		}
	case !c.Server.SavesEachWrite():
		return errNotDurable("BGSAVE")
	}
	r.Simple("Background saving started")
	return nil
}

// LastSave is LASTSAVE.
func LastSave(c *Client, _ command.Request, r *wire.Reply) error {
	r.Integer(c.Server.lastSaved().Unix())
	return nil
}

// lastSaved returns when the dump was written. Without a dump, it returns the time up to which all writes are on disk.
func (s *Server) lastSaved() time.Time {
	if last := s.saves.last.Load(); last != 0 {
		return time.Unix(last, 0)
	}
	if s.Dump == nil && s.SavesEachWrite() {
		return s.Cluster.Now()
	}
	return s.started // as in a Redis that has never saved
}
