package resp

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// row is a command with its class and its handler.
type row struct {
	command.Spec
	class       pipeline.Class // the rows of package command are Data, and others a Barrier unless they say otherwise
	serve       handler        // nil if Op and Run are enough
	subcommands []subcommand   // of a container, such as CLIENT. Unless serve is set, it calls them
	// serveAnywhere takes the place of serve if the command needs no connection. So it also runs in a job that another node has forwarded.
	serveAnywhere func(s *Server, q command.Request, r *wire.Reply) error
	unsupported   bool // serve only says so
}

// handler runs a command that needs the connection, and writes its reply.
type handler func(c *conn, q command.Request, r *wire.Reply) error

// failWith serves a command that always fails.
func failWith(why error) handler {
	return func(*conn, command.Request, *wire.Reply) error { return why }
}

// ofConnection are the flags of commands that only concern their connection.
const ofConnection = command.NoScript | command.Loading | command.Stale | command.Fast

// handlerRows returns the rows of this package. One with only a name adds its handler to a row of package command.
func handlerRows() []row {
	return slices.Concat(keyCommands(), blockingCommands(), lockCommands(), channelCommands(), multiCommands(), syncCommands(),
		scriptCommands(), functionCommands(), connectionCommands(), serverCommands())
}

// commandTable returns all commands, sorted by name.
func commandTable() []*row {
	byName := map[string]*row{}
	for _, spec := range command.Table() {
		r := &row{Spec: spec, class: pipeline.Data}
		for _, sub := range spec.Subcommands { // their operation does all, but they explain what is wrong
			r.subcommands = append(r.subcommands, subcommand{Spec: sub})
			r.serve = serveSubcommand
		}
		byName[spec.Name] = r
	}
	for _, r := range handlerRows() {
		if known := byName[r.Name]; known != nil {
			r.Spec = known.Spec
		}
		for _, sub := range r.subcommands {
			r.Subcommands = append(r.Subcommands, sub.Spec)
		}
		if r.subcommands != nil && r.serve == nil {
			r.serve = serveSubcommand
		}
		if r.serveAnywhere != nil {
			r.serve = func(c *conn, q command.Request, reply *wire.Reply) error { return r.serveAnywhere(c.server, q, reply) }
		}
		byName[r.Name] = &r
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *row) int { return strings.Compare(a.Name, b.Name) })
}

func catalogOf(table []*row) *command.Catalog {
	specs := make([]*command.Spec, len(table))
	for i, r := range table {
		specs[i] = &r.Spec
	}
	return command.NewCatalog(specs)
}

func (s *Server) rowOf(q command.Request) *row { return s.table[q.ID] }

func (r *row) classOf(q command.Request) pipeline.Class {
	if r.subcommands != nil && q.Is(command.Barrier) {
		return pipeline.Barrier
	}
	return r.class
}
