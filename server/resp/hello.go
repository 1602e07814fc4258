package resp

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/readlevel"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

func connectionCommands() []row {
	return []row{
		{Name: "ping", Arity: -1, ACL: "connection", Summary: "Replies with PONG, or with its argument.",
			Flags: command.Fast | command.WhileSubscribed | command.Stateless | command.PassesSubscribes,
			Tips:  "request_policy:all_shards response_policy:all_succeeded", class: pipeline.Local, serve: ping},
		{Name: "echo", Arity: 2, ACL: "connection", Summary: "Replies with its argument.",
			Flags: command.Loading | command.Stale | command.Fast | command.Stateless, class: pipeline.Local, serveAnywhere: echo},
		{Name: "quit", Arity: -1, Summary: "Replies with OK, and hangs up.",
			Flags: ofConnection | command.NotQueued | command.NoAuth | command.WhileSubscribed | command.NeedsNoUsers, class: pipeline.Local, serve: quit},
		{Name: "reset", Arity: 1, Summary: "Puts the connection back into the state of a new one.",
			Flags: ofConnection | command.NotQueued | command.NoAuth | command.WhileSubscribed, serve: reset},
		{Name: "auth", Arity: -2, Summary: "Logs in with a password.",
			Flags: ofConnection | command.NoAuth | command.NoSlowLog | command.LogsIn, serve: auth},
		{Name: "hello", Arity: -1, Summary: "Chooses the protocol, may log in, and describes the server.",
			Flags: ofConnection | command.NoAuth | command.NoSlowLog | command.LogsIn, serve: hello},
		{Name: "readmode", Arity: -1, ACL: "connection", Summary: "Shows or sets the read level of this connection.",
			Flags: ofConnection, serve: setReadMode},
		{Name: "writeorder", Arity: -1, ACL: "connection", Summary: "Says whether all writes keep their order, or only those of each key.",
			Flags: ofConnection, serve: setWriteOrder},
		{Name: "readonly", Arity: 1, ACL: "connection", Summary: "Lets followers answer reads at the cluster port.",
			Flags: command.Loading | command.Stale | command.Fast | command.IgnoredInScripts, class: pipeline.Local, serve: setReadOnly(true)},
		{Name: "readwrite", Arity: 1, ACL: "connection", Summary: "Ends READONLY.",
			Flags: command.Loading | command.Stale | command.Fast | command.IgnoredInScripts, class: pipeline.Local, serve: setReadOnly(false)},
		{Name: "asking", Arity: 1, ACL: "connection", Summary: "Does nothing, since slots move at once.",
			Flags: command.Fast, class: pipeline.Local, serve: inClusterMode(agree)},
		{Name: "client", Arity: -2, ACL: "connection", Summary: "Shows and changes connections.",
			Flags: command.NoScript | command.Loading | command.Stale | command.KeepsCaching, class: pipeline.Local,
			subcommands: slices.Concat(adminSubcommands(admin.ClientCommands()), pauseCommands(), trackingCommands())},
	}
}

// agree answers OK to a command that has nothing to do here.
func agree(_ *conn, _ command.Request, r *wire.Reply) error {
	r.OK()
	return nil
}

func ping(c *conn, q command.Request, r *wire.Reply) error {
	switch n := len(q.Args); {
	case n > 1:
		return wire.ErrArity(q.Name)
	case c.session.OnlyListens():
		r.Array(2)
		r.Text("pong")
		r.Bulk(slices.Concat(q.Args...))
	case n == 0:
		r.Simple("PONG")
	default:
		r.Bulk(q.Args[0])
	}
	return nil
}

func echo(_ *Server, q command.Request, r *wire.Reply) error {
	r.Bulk(q.Args[0])
	return nil
}

func quit(c *conn, _ command.Request, r *wire.Reply) error {
	c.session.Closing = true
	r.OK()
	return nil
}

func reset(c *conn, _ command.Request, r *wire.Reply) error {
	c.unsubscribeAll()
	c.endTracking()
	c.session.Reset(c.port.defaults)
	_ = c.session.LogIn(c.server.cfg.Users.Visitor(c.clientOrigin())) // that user has no limit
	c.setProto(2)
	r.Proto = 2
	r.Simple("RESET")
	return nil
}

// hello is [version [AUTH user password] [SETNAME name]].
func hello(c *conn, q command.Request, r *wire.Reply) error {
	version, args := int64(c.session.Proto()), q.Args
	if len(args) > 0 {
		n, ok := number.ParseInteger(args[0])
		switch {
		case !ok:
			return wire.Error("ERR Protocol version is not an integer or out of range")
		case n < 2 || n > 3:
			return wire.Error("NOPROTO unsupported protocol version")
		}
		version, args = n, args[1:]
	}
	var name []byte
	for len(args) > 0 {
		switch option := strings.ToUpper(string(args[0])); {
		case option == "AUTH" && len(args) > 2:
			if err := auth(c, command.Request{Args: args[1:3]}, new(wire.Reply)); err != nil {
				return err
			}
			args = args[3:]
		case option == "SETNAME" && len(args) > 1:
			if err := admin.CheckName(args[1]); err != nil {
				return err
			}
			name, args = args[1], args[2:]
		default:
			return wire.Error("ERR Syntax error in HELLO option '" + wire.Excerpt(args[0]) + "'")
		}
	}
	if c.session.User().Barred() {
		return c.deny()
	}
	if name != nil {
		c.session.Relabel(func(l *session.Label) { l.Name = string(name) })
	}
	c.setProto(int(version))
	r.Proto = c.session.Proto()
	var zone []string
	if name := c.server.admin.Zone(); name != "" {
		zone = []string{"availability_zone", name}
	}
	r.Dict(7 + len(zone)/2)
	r.Texts("server", "redis", "version", script.RedisVersion)
	r.Field("proto", int64(c.session.Proto()))
	r.Field("id", c.session.ID)
	r.Texts("mode", c.admin.Mode().Name, "role", c.server.roles.roleFor(c.session).InHello(), "modules")
	r.Array(0)
	r.Texts(zone...)
	return nil
}

func (c *conn) setProto(version int) {
	c.session.Relabel(func(l *session.Label) { l.Proto = version })
	c.replies.SetProto(version)
}

// setReadMode changes the read level of the connection, or answers with it.
func setReadMode(c *conn, q command.Request, r *wire.Reply) error {
	if len(q.Args) == 0 {
		mode := c.session.ReadMode().String()
		if c.session.ReadMode() == op.Bounded {
			mode += " " + strconv.FormatUint(c.session.Options.Age, 10)
		}
		r.Text(mode)
		return nil
	}
	name := strings.ToLower(string(q.Args[0]))
	level, age, invalid := readlevel.Parse(name)
	if name == op.Bounded.String() && len(q.Args) == 2 {
		ms, ok := number.ParseInteger(q.Args[1])
		if !ok || ms < 1 || ms > op.MaxBound {
			return wire.Error("ERR READMODE bounded takes 1 to " + strconv.Itoa(op.MaxBound) + " ms")
		}
		level, age = op.Bounded, uint64(ms)
	} else if invalid != nil || len(q.Args) > 1 {
		return wire.Error("ERR READMODE is fresh, available, linearizable, session, local, bounded <ms> or bounded=<age>")
	}
	c.session.SetReadMode(level, age)
	r.OK()
	return nil
}

// setWriteOrder changes the order that the commands of the connection keep, or answers with it.
func setWriteOrder(c *conn, q command.Request, r *wire.Reply) error {
	switch order := strings.ToLower(string(bytes.Join(q.Args, []byte(" ")))); {
	case len(q.Args) == 0 && c.session.OrderByKey:
		r.Text("key")
	case len(q.Args) == 0:
		r.Text("connection")
	case order == "key" || order == "connection":
		c.session.OrderByKey = order == "key"
		r.OK()
	default:
		return wire.Error("ERR WRITEORDER is connection or key")
	}
	return nil
}

// timeNow is the command TIME.
func timeNow(s *Server, _ command.Request, r *wire.Reply) error {
	now := s.cfg.Cluster.Now()
	r.Array(2)
	r.Text(strconv.FormatInt(now.Unix(), 10))
	r.Text(strconv.Itoa(now.Nanosecond() / 1000))
	return nil
}
