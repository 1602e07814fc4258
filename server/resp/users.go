package resp

import (
	"errors"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/transport/certs"
)

// Users of Redis clients. What they may do is decided by opcodec.Forbids, for all fronts. Here are only commands that use no keys.

const (
	errNoAuth       = wire.Error("NOAUTH Authentication required.")
	errWrongPass    = wire.Error("WRONGPASS invalid username-password pair or user is disabled.")
	errUserRemoved  = wire.Error("NOPERM the user of this connection was removed")
	errUsersUnknown = wire.Error("LOADING this node does not know the users of the cluster yet")
)

func (c *conn) clientOrigin() access.Origin { return certs.OriginOf(c.socket.Conn) }

// deny ends the connection of another machine in protected mode, as Redis does.
func (c *conn) deny() error {
	c.session.Closing = true
	return wire.Error("DENIED " + access.ErrProtected.Error())
}

// recognizeUser logs the connection in by its certificate, or as a user who needs no secret.
func (c *conn) recognizeUser() error {
	u := c.server.cfg.Users.AdmitRedis(c.session.User(), c.clientOrigin)
	if u.ForRedis() == c.session.User() {
		return nil
	}
	c.pipeline.Flush() // earlier commands keep their rights
	return c.logIn(u)
}

// authorize returns why the connection's user may not use a command, or nil.
func (c *conn) authorize(q command.Request) error {
	if err := c.claimPlace(q); err != nil {
		return err
	}
	u := c.session.User()
	if u.MayAll() && len(u.Commands()) == 0 {
		return nil
	}
	if err := u.Spend(); err != nil {
		noteRefusedWatch(c, q)
		return wire.OverLimit(err)
	}
	switch {
	case q.Has(command.NoAuth):
		return nil
	case u.Barred():
		return c.deny()
	case u.Removed():
		return errUserRemoved
	case q.Has(command.Script|command.ForScripts) && u.Name() != "" && !u.May(access.Script):
		return wire.NoPermission(access.Script)
	case u.Unknown() && !needsRights(q):
		return nil
	case u.Unknown():
		return errUsersUnknown
	case u.Name() == "":
		return errNoAuth
	}
	if why := q.Forbidden(u); why != "" {
		return why
	}
	return nil
}

// needsRights reports whether a command that runs while the node loads depends on its user. Clients repeat it after LOADING, but not
// after NOPERM.
func needsRights(q command.Request) bool {
	return q.Has(command.Admin|command.PubSub) || q.In("admin") || len(q.KeyArgs()) > 0
}

// logDenial adds a refusal to ACL LOG, if the user lacks a right.
func (c *conn) logDenial(reason, object string, why error) {
	if strings.HasPrefix(why.Error(), "NOPERM") {
		c.admin.LogDenial(reason, c.session.User().Name(), object)
	}
}

// deniedObject returns what the user may not use: a key or a channel.
func deniedObject(q command.Request, u *access.User) (reason, object string) {
	if q.Has(command.PubSub) {
		return "channel", string(q.Args[0])
	}
	key, _ := q.RefusedKey(u)
	return "key", string(key)
}

// auth is [name] secret. As long as the cluster has no users, the user default needs none.
func auth(c *conn, q command.Request, r *wire.Reply) error {
	name, secret := session.DefaultUser, q.Args[0]
	switch len(q.Args) {
	case 1:
	case 2:
		name, secret = string(q.Args[0]), q.Args[1]
	default:
		return wire.ErrSyntax
	}
	if c.server.cfg.Users.Anybody().Unknown() {
		return errUsersUnknown
	}
	if c.server.cfg.Users.Visitor(c.clientOrigin()).MayAll() {
		switch {
		case len(q.Args) == 1:
			return wire.Error("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
		case name != session.DefaultUser:
			return errWrongPass
		}
		r.OK()
		return nil
	}
	u, err := c.server.cfg.Users.LogIn(c.ctx, c.clientOrigin(), name, string(secret))
	switch {
	case errors.Is(err, access.ErrProtected):
		return c.deny()
	case errors.Is(err, access.ErrBusy):
		return wire.Error("ERR " + err.Error())
	case err != nil && c.server.cfg.Node.Starting() != nil: // the password may have changed while the node was down
		return errUsersUnknown
	case err != nil:
		c.admin.LogDenial("auth", name, "AUTH")
		return errWrongPass
	}
	if err := c.logIn(u); err != nil {
		c.losePlace()
		return err
	}
	r.OK()
	return nil
}

// AccountOf returns the account for a user of a redis.conf. It is for the command redis-server. Other programs have no use for it.
func (s *Server) AccountOf(user startup.User) (access.Account, error) { return s.admin.AccountOf(user) }
