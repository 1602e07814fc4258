package resp

import (
	"slices"
	"strconv"
	"strings"
)

// subcommand is a line in the table of a command with subcommands, for example CLIENT.
type subcommand struct {
	name  string
	arity int // number of arguments, with both names
	serve handler
}

// container serves a command whose first argument is the name of a subcommand.
func container(name string, table []subcommand) handler {
	return func(c *conn, q query, r *reply) error {
		wanted := strings.ToLower(string(q.args[0]))
		i := slices.IndexFunc(table, func(s subcommand) bool { return s.name == wanted })
		switch {
		case wanted == "help" && len(q.args) == 1:
			r.array(len(table) + 1)
			r.simple(strings.ToUpper(name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
			for _, s := range table {
				r.simple(strings.ToUpper(s.name) + " (" + strconv.Itoa(s.arity) + ")")
			}
			return nil
		case i < 0:
			return failure("ERR unknown subcommand '" + excerpt(q.args[0]) + "'. Try " + strings.ToUpper(name) + " HELP.")
		case !fits(table[i].arity, 1+len(q.args)):
			return errArity(name + "|" + wanted)
		}
		return table[i].serve(c, q, r)
	}
}

// fullName returns the name of a command, with that of its subcommand.
func (q query) fullName() string {
	switch q.name {
	case "acl", "client", "cluster", "command", "config", "function", "hotkeys", "latency", "memory", "object", "pubsub", "script", "slowlog":
		if len(q.args) > 0 {
			return q.name + "|" + strings.ToLower(excerpt(q.args[0]))
		}
	}
	return q.name
}
