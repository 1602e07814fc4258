package resp

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// subcommand is a line in the table of a command with subcommands, for example CLIENT.
type subcommand struct {
	name  string
	arity int // number of arguments, with both names
	serve handler
}

// serveSubcommand serves a command whose first argument is the name of a subcommand.
func serveSubcommand(c *conn, q query, r *wire.Reply) error {
	serve, why := q.subcommand()
	if why != "" {
		return why
	}
	return serve(c, q, r)
}

// subcommand returns what serves the subcommand of a query, or why there is none.
func (q query) subcommand() (handler, wire.Error) {
	wanted := strings.ToLower(string(q.args[0]))
	i := slices.IndexFunc(q.subcommands, func(s subcommand) bool { return s.name == wanted })
	switch {
	case wanted == "help" && len(q.args) == 1:
		return listSubcommands, ""
	case i < 0:
		return nil, wire.Error("ERR unknown subcommand '" + wire.Excerpt(q.args[0]) + "'. Try " + strings.ToUpper(q.name) + " HELP.")
	case !fits(q.subcommands[i].arity, 1+len(q.args)):
		return nil, wire.ErrArity(q.name + "|" + wanted)
	}
	return q.subcommands[i].serve, ""
}

func listSubcommands(_ *conn, q query, r *wire.Reply) error {
	r.Array(len(q.subcommands) + 1)
	r.Simple(strings.ToUpper(q.name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, s := range q.subcommands {
		r.Simple(strings.ToUpper(s.name) + " (" + strconv.Itoa(s.arity) + ")")
	}
	return nil
}

// fullName returns the name of a command, with that of its subcommand.
func (q query) fullName() string {
	switch q.name {
	case "acl", "client", "cluster", "command", "config", "function", "hotkeys", "latency", "memory", "object", "pubsub", "script", "slowlog":
		if len(q.args) > 0 {
			return q.name + "|" + strings.ToLower(wire.Excerpt(q.args[0]))
		}
	}
	return q.name
}
