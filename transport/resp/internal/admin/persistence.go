package admin

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// SAVE, BGSAVE and LASTSAVE.

// SavesEachWrite reports whether the setting durability is disk.
func (s *Server) SavesEachWrite() bool { return s.Cluster.Map().Settings.Durability == 0 }

// Save has nothing left to do.
func Save(c *Client, _ command.Request, r *wire.Reply) error {
	if !c.Server.SavesEachWrite() {
		return errNotDurable("SAVE")
	}
	r.OK()
	return nil
}

// errNotDurable refuses to save at a weaker durability. One sync would promise nothing: after a power cut, such a replica is outdated.
func errNotDurable(name string) error {
	return wire.Error("ERR " + name + " needs the setting durability disk. For a copy of the data, use ringraft snapshot save")
}

// BackgroundSave has nothing left to do. Programs then wait for a later LASTSAVE.
func BackgroundSave(c *Client, q command.Request, r *wire.Reply) error {
	switch {
	case len(q.Args) > 1 || len(q.Args) == 1 && !strings.EqualFold(string(q.Args[0]), "schedule"):
		return wire.ErrSyntax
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

// lastSaved returns the time up to which all writes are on disk.
func (s *Server) lastSaved() time.Time {
	if s.SavesEachWrite() {
		return s.Cluster.Now()
	}
	return s.started // as in a Redis that has never saved
}
