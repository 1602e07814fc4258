package resp

import (
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// subcommand is a row in the table of a command with subcommands, for example CLIENT.
type subcommand struct {
	command.Spec
	serve handler
}

// serveSubcommand serves a command whose first argument is the name of a subcommand.
func serveSubcommand(c *conn, q command.Request, r *wire.Reply) error {
	serve, why := c.server.rowOf(q).subcommand(q)
	if why != "" {
		return why
	}
	u := c.session.User()
	if q.Is(command.ForAdmins) && !u.MayAll() && !(q.In("admin") && q.AllowedBy(u.Commands())) {
		return wire.NoPermission(access.Admin)
	}
	return serve(c, q, r)
}

// subcommand returns what serves the subcommand of a query, or why there is none.
func (container *row) subcommand(q command.Request) (handler, wire.Error) {
	wanted := strings.ToLower(string(q.Args[0]))
	i := q.SubcommandIndex()
	switch {
	case wanted == "help" && len(q.Args) == 1:
		return listSubcommands, ""
	case i < 0:
		return nil, wire.Error("ERR unknown subcommand '" + wire.Excerpt(q.Args[0]) + "'. Try " + strings.ToUpper(q.Name) + " HELP.")
	case !command.Fits(container.subcommands[i].Arity, 1+len(q.Args)):
		return nil, wire.ErrArity(q.Name + "|" + wanted)
	}
	return container.subcommands[i].serve, ""
}

func listSubcommands(c *conn, q command.Request, r *wire.Reply) error {
	container := c.server.rowOf(q)
	r.Array(len(container.subcommands) + 1)
	r.Simple(strings.ToUpper(q.Name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, s := range container.subcommands {
		r.Simple(strings.ToUpper(s.Name) + " (" + strconv.Itoa(s.Arity) + ")")
	}
	return nil
}

// ofAdmin returns a handler of package admin as one of the table.
func ofAdmin(serve admin.Handler) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error { return serve(&c.admin, q, r) }
}

func adminSubcommands(rows []admin.Subcommand) (list []subcommand) {
	for _, sub := range rows {
		list = append(list, subcommand{sub.Spec, ofAdmin(sub.Serve)})
	}
	return list
}
