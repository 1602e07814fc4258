package resp

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// subcommand is a line in the table of a command with subcommands, for example CLIENT.
type subcommand struct {
	name  string
	arity int // number of arguments, with both names
	serve handler
}

// serveSubcommand serves a command whose first argument is the name of a subcommand.
func serveSubcommand(c *conn, q command.Request, r *wire.Reply) error {
	serve, why := c.server.rowOf(q).subcommand(q)
	if why != "" {
		return why
	}
	return serve(c, q, r)
}

// subcommand returns what serves the subcommand of a query, or why there is none.
func (container *row) subcommand(q command.Request) (handler, wire.Error) {
	wanted := strings.ToLower(string(q.Args[0]))
	i := slices.IndexFunc(container.subcommands, func(s subcommand) bool { return s.name == wanted })
	switch {
	case wanted == "help" && len(q.Args) == 1:
		return listSubcommands, ""
	case i < 0:
		return nil, wire.Error("ERR unknown subcommand '" + wire.Excerpt(q.Args[0]) + "'. Try " + strings.ToUpper(q.Name) + " HELP.")
	case !command.Fits(container.subcommands[i].arity, 1+len(q.Args)):
		return nil, wire.ErrArity(q.Name + "|" + wanted)
	}
	return container.subcommands[i].serve, ""
}

func listSubcommands(c *conn, q command.Request, r *wire.Reply) error {
	container := c.server.rowOf(q)
	r.Array(len(container.subcommands) + 1)
	r.Simple(strings.ToUpper(q.Name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, s := range container.subcommands {
		r.Simple(strings.ToUpper(s.name) + " (" + strconv.Itoa(s.arity) + ")")
	}
	return nil
}

// fullName returns the name of a command, with that of its subcommand.
func (s *Server) fullName(q command.Request) string {
	if s.rowOf(q).subcommands != nil && len(q.Args) > 0 {
		return q.Name + "|" + strings.ToLower(wire.Excerpt(q.Args[0]))
	}
	return q.Name
}

// fullNames returns the names of all commands, with command|subcommand instead of the containers.
func (s *Server) fullNames() (names []string) {
	for _, r := range s.sorted {
		if r.subcommands == nil {
			names = append(names, r.Name)
		}
		for _, sub := range r.subcommands {
			names = append(names, r.Name+"|"+sub.name)
		}
	}
	return names
}

// requestFor returns a request for a command, or command|subcommand. Its Spec is nil if there is no such command.
func (s *Server) requestFor(fullName string) command.Request {
	words := bytes.SplitN([]byte(fullName), []byte("|"), 2)
	return command.Request{Spec: s.find(words[0]), Args: words[1:]}
}

// hasCommand takes the same names.
func (s *Server) hasCommand(fullName string) bool {
	q := s.requestFor(fullName)
	return q.Spec != nil && (len(q.Args) == 0 || slices.ContainsFunc(s.rowOf(q).subcommands, func(sub subcommand) bool {
		return sub.name == string(q.Args[0]) || string(q.Args[0]) == "help"
	}))
}
