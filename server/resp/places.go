package resp

import (
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file decides which connections keep their places. At maxclients, a new connection is refused. But only its login tells whether it
// is an administrator's, so it may wait for that in a reserved place. See docs/decisions/0096-memory-of-nodes.md.

const errMaxClients = wire.Error("ERR max number of clients reached")

// place is a connection's claim to stay open.
type place struct {
	reserved bool // for administrators; fixed
	lost     bool // the connection ends after its reply. Only the reading goroutine uses it
}

// admitAdmin gives a connection a reserved place. Without users, nothing tells an administrator from an application.
func (p *port) admitAdmin(accepted net.Conn) (stream.Served, stream.Pool) {
	if !p.server.hasUsers() {
		return nil, stream.RedisAdmins
	}
	placed := p.server.cfg.Places.Take(stream.RedisAdmins)
	if !placed {
		return nil, stream.RedisAdmins
	}
	c := newConn(p, accepted)
	c.place.reserved = true
	return c, stream.RedisAdmins
}

func (s *Server) hasUsers() bool {
	anybody := s.cfg.Users.Anybody()
	return !anybody.MayAll() && !anybody.Unknown()
}

// fits reports whether a user may have the place. Applications use the user default, which often has all rights.
func (p *place) fits(u *access.User) bool {
	return !p.reserved || u.ForRedis().MayAll() && u.Name() != session.DefaultUser
}

// logIn changes the connection's user, unless the user or the node has too many connections.
func (c *conn) logIn(u *access.User) error {
	if !c.place.fits(u) {
		return errMaxClients
	}
	return c.session.LogIn(u)
}

// claimPlace ends a connection that has no place for its user, unless the command may name another one.
func (c *conn) claimPlace(q command.Request) error {
	err := c.recognizeUser()
	if err == nil && !c.place.fits(c.session.User()) {
		err = errMaxClients
	}
	if err == nil || q.Has(command.LogsIn) {
		return nil
	}
	c.losePlace()
	return err
}

// losePlace ends the connection after the present command. Otherwise it would keep a place that counts for no user.
func (c *conn) losePlace() {
	if !c.place.lost {
		c.session.Stats.Rejected.Add(1)
	}
	c.place.lost = true
	c.session.Closing = true
}

// closeStrangers closes connections that take a scarce place, and have not logged in. No user's limit covers them.
func (s *Server) closeStrangers() {
	if !s.cfg.Places.Scarce() || !s.hasUsers() {
		return
	}
	needsLogin := s.cfg.Users.WithoutSecret(session.DefaultUser).Name() == ""
	for _, c := range s.conns() {
		late := time.Since(c.session.Since) > stream.LoginTime && c.session.Label().User == ""
		if late && (needsLogin || c.place.reserved) {
			c.Close()
		}
	}
}
