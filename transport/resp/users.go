package resp

import (
	"errors"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Users of Redis clients. What they may do is decided by op.Forbids, for all fronts. Here are only commands that use no keys.

const (
	errNoAuth       = wire.Error("NOAUTH Authentication required.")
	errWrongPass    = wire.Error("WRONGPASS invalid username-password pair or user is disabled.")
	errUsersUnknown = wire.Error("LOADING this node does not know the users of the cluster yet")
	// defaultUser is the name of a client that gives none.
	defaultUser = "default"
)

// barred returns why the connection's user may not use a command, or "".
func (c *conn) barred(cmd *command.Spec, args [][]byte) wire.Error {
	u := c.server.cfg.Users.Recognized(c.session.User, func() string { return certs.UserAt(c.conn.Conn) })
	if u.Name() == "" && !u.MayAll() {
		u = c.server.cfg.Users.WithoutSecret(defaultUser)
	}
	if err := c.use(u); err != "" {
		return err
	}
	if u = c.session.User; u.MayAll() && len(u.Commands()) == 0 {
		return ""
	}
	if err := u.Spend(); err != nil {
		noteRefused(c, command.Request{Spec: cmd, Args: args, DB: c.label.db})
		return wire.OverLimit(err)
	}
	switch {
	case cmd.Has(command.NoAuth):
		return ""
	case cmd.Has(command.Script|command.ForScripts) && u.Name() != "" && !u.May(access.Script):
		return wire.NoPermission(access.Script)
	case u.Unknown() && !cmd.Has(command.Admin):
		return ""
	case u.Unknown():
		return errUsersUnknown
	case u.Name() == "":
		return errNoAuth
	}
	return command.Request{Spec: cmd, Args: args}.Forbidden(u)
}

// use lets a user have the connection, unless the user has too many.
func (c *conn) use(u *access.User) wire.Error {
	if u = u.ForRedis(); u == c.session.User {
		return ""
	}
	if err := u.Seat(c.account); err != nil {
		return wire.OverLimit(err)
	}
	c.session.User = u
	c.relabel(func(l *label) { l.user = u.Name() })
	return ""
}

// forAdmins serves a subcommand for users who may do everything, or whose rules allow it as one of the category admin.
func forAdmins(serve handler) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		if u := c.session.User; !u.MayAll() && !(q.In("admin") && q.AllowedBy(u.Commands())) {
			return wire.NoPermission(access.Admin)
		}
		return serve(c, q, r)
	}
}

// auth is [name] secret. As long as the cluster has no users, the user default needs none.
func auth(c *conn, q command.Request, r *wire.Reply) error {
	name, secret := defaultUser, q.Args[0]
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
	if c.server.cfg.Users.Anybody().MayAll() {
		switch {
		case len(q.Args) == 1:
			return wire.Error("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
		case name != defaultUser:
			return errWrongPass
		}
		r.OK()
		return nil
	}
	u, err := c.server.cfg.Users.Login(name, string(secret))
	switch {
	case errors.Is(err, access.ErrBusy):
		return wire.Error("ERR " + err.Error())
	case err != nil && c.server.cfg.Node.Starting() != nil: // the password may have changed while the node was down
		return errUsersUnknown
	case err != nil:
		c.server.denials.add(c, "auth", name, "AUTH")
		return errWrongPass
	}
	if err := c.use(u); err != "" {
		return err
	}
	r.OK()
	return nil
}

func aclCommands() []subcommand {
	return []subcommand{
		{"whoami", 2, aclWhoAmI},
		{"genpass", -2, aclGenPass},
		{"cat", -2, aclCategories},
		{"setuser", -3, aclSetUser},
		{"deluser", -3, aclDelUser},
		{"list", 2, aclList(describeUser)},
		{"users", 2, aclList(func(a access.Account) string { return a.Name })},
		{"log", -2, forAdmins(aclLog)},
	}
}
