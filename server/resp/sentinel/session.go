package sentinel

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// session is the state of a connection, with the commands that change it.
type session struct {
	server     *Server
	socket     net.Conn     // for its certificate
	user       *access.User // who has logged in, or anybody
	id         int64
	proto      int
	name       string
	subscribed subscriptions
	isMonitor  bool // it has asked MASTERS or CKQUORUM, so it understands a master that is down
}

// request is a command or a subcommand.
type request struct {
	name string // in lower case
	args []string
}

// newRequest needs at least one word.
func newRequest(words []string) request {
	return request{strings.ToLower(wire.Excerpt([]byte(words[0]))), words[1:]}
}

// command takes between least and most arguments.
type command struct {
	least, most int
	serve       func(request, *wire.Reply) error
}

func (s *session) command(name string) command {
	const many = maxRequest
	subs := &s.subscribed
	on := func(list *[]string, change func(*[]string, request, *wire.Reply) error) func(request, *wire.Reply) error {
		return func(q request, r *wire.Reply) error { return change(list, q, r) }
	}
	return map[string]command{
		"sentinel":     {1, many, func(q request, r *wire.Reply) error { return s.server.sentinel(s, q, r) }},
		"info":         {0, many, s.server.info},
		"role":         {0, 0, s.server.role},
		"subscribe":    {1, many, on(&subs.channels, subs.add)},
		"psubscribe":   {1, many, on(&subs.patterns, subs.add)},
		"unsubscribe":  {0, many, on(&subs.channels, subs.remove)},
		"punsubscribe": {0, many, on(&subs.patterns, subs.remove)},
		"hello":        {0, many, s.hello},
		"auth":         {1, 2, s.auth},
		"client":       {1, many, s.client},
		"command":      {0, many, describeCommands},
		"ping":         {0, 1, s.ping},
		"quit":         {0, many, func(_ request, r *wire.Reply) error { r.OK(); return errHangUp }},
	}[name]
}

func (s *session) run(args [][]byte, r *wire.Reply) error {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	q := newRequest(words)
	switch cmd := s.command(q.name); {
	case cmd.serve == nil:
		return wire.Error("ERR unknown command '" + q.name + "': this is a Sentinel; SENTINEL GET-MASTER-ADDR-BY-NAME " + s.server.cfg.Names[0] + " returns the address for data")
	case len(q.args) < cmd.least || len(q.args) > cmd.most:
		return wire.ErrArity(q.name)
	default:
		s.server.commands.Add(1)
		return cmd.serve(q, r)
	}
}

func (s *session) ping(q request, r *wire.Reply) error {
	switch {
	case s.proto == 2 && s.subscribed.count() > 0:
		push(r, "pong", strings.Join(q.args, ""))
	case len(q.args) == 0:
		r.Simple("PONG")
	default:
		r.Text(q.args[0])
	}
	return nil
}

// hello is [version [AUTH user password] [SETNAME name]].
func (s *session) hello(q request, r *wire.Reply) (err error) {
	proto, args := s.proto, q.args
	if len(args) > 0 {
		if proto, args = map[string]int{"2": 2, "3": 3}[args[0]], args[1:]; proto == 0 {
			return wire.Error("NOPROTO unsupported protocol version")
		}
	}
	for len(args) > 0 {
		switch option := newRequest(args); {
		case option.name == "auth" && len(args) > 2:
			args, err = args[3:], s.login(args[1], args[2])
		case option.name == "setname" && len(args) > 1:
			args, err = args[2:], s.setName(args[1])
		default:
			err = wire.Error("ERR Syntax error in HELLO option '" + option.name + "'")
		}
		if err != nil {
			return err
		}
	}
	s.proto, r.Proto = proto, proto
	r.Dict(6)
	r.Texts("server", "redis", "version", script.RedisVersion)
	r.Field("proto", int64(proto))
	r.Field("id", s.id)
	r.Texts("mode", "sentinel", "modules")
	r.Array(0)
	return nil
}

// auth is [user] password.
func (s *session) auth(q request, r *wire.Reply) error {
	user := "default"
	if len(q.args) == 2 {
		user = q.args[0]
	}
	return okUnless(s.login(user, q.args[len(q.args)-1]), r)
}

// login is needed only for SENTINEL FAILOVER. It also tells a client early that its password is wrong.
func (s *session) login(user, password string) error {
	users := s.server.cfg.Users
	if anybody := users.Anybody(); anybody.MayAll() || anybody.Unknown() {
		return nil
	}
	u, err := users.LogIn(s.server.ctx, s.origin(), user, password)
	switch {
	case errors.Is(err, access.ErrProtected): // its queries need no login
		return nil
	case errors.Is(err, access.ErrBusy):
		return wire.Error("ERR " + err.Error())
	case err != nil:
		return wire.Error("WRONGPASS invalid username-password pair or user is disabled.")
	}
	s.user = u
	return nil
}

func (s *session) client(q request, r *wire.Reply) error {
	switch q = newRequest(q.args); {
	case q.name == "setname" && len(q.args) == 1:
		return okUnless(s.setName(q.args[0]), r)
	case q.name == "setinfo" && len(q.args) == 2, q.name == "capa" && len(q.args) > 0:
		r.OK() // no command shows it
	case isSwitch(q):
		r.OK()
	case q.name == "info" && len(q.args) == 0:
		r.Verbatim(fmt.Sprintf("id=%d name=%s db=0 sub=%d psub=%d resp=%d\n", s.id, s.name, len(s.subscribed.channels), len(s.subscribed.patterns), s.proto))
	case q.name == "getname" && len(q.args) == 0:
		r.Record([]byte(s.name), s.name != "")
	case q.name == "id" && len(q.args) == 0:
		r.Integer(s.id)
	default:
		return wire.Error("ERR unknown subcommand or wrong number of arguments for '" + q.name + "'. There are ID, INFO, GETNAME, SETNAME, SETINFO, CAPA, TRACKING, CACHING, NO-EVICT and NO-TOUCH.")
	}
	return nil
}

// isSwitch reports whether a subcommand of CLIENT sets an option that concerns only data. Clients send these on every connection.
func isSwitch(q request) bool {
	if len(q.args) == 0 {
		return false
	}
	value := strings.ToLower(q.args[0])
	switch q.name {
	case "tracking", "no-evict", "no-touch":
		return value == "on" || value == "off"
	case "caching":
		return value == "yes" || value == "no"
	}
	return false
}

// describeCommands is COMMAND. Clients ask it for the positions of keys, and no command of a Sentinel has any.
func describeCommands(q request, r *wire.Reply) error {
	switch {
	case len(q.args) == 0:
		r.Array(0)
	case strings.EqualFold(q.args[0], "docs"):
		r.Dict(0)
	default:
		return wire.Error("ERR a Sentinel has only COMMAND and COMMAND DOCS")
	}
	return nil
}

func (s *session) setName(name string) error {
	const maxClientName = 4096 // as at the Redis port
	if len(name) > maxClientName {
		return wire.Error("ERR a name may have 4096 bytes at most")
	}
	s.name = name
	return nil
}

func okUnless(err error, r *wire.Reply) error {
	if err == nil {
		r.OK()
	}
	return err
}
