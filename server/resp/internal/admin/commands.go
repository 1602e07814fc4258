package admin

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/glob"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// COMMAND and its subcommands.

// DescribeCommands is COMMAND without arguments.
func DescribeCommands(c *Client, _ command.Request, r *wire.Reply) error {
	r.Array(len(c.Server.Catalog.Sorted))
	for _, cmd := range c.Server.Catalog.Sorted {
		c.describeCommand(command.Request{Spec: cmd}, r)
	}
	return nil
}

func (c *Client) describeCommand(asked command.Request, r *wire.Reply) {
	overlapping := !c.Standalone() && !c.Session.ClusterPort
	asked.Describe(r, overlapping)
}

// CommandCommands returns the subcommands of COMMAND.
func CommandCommands() []Subcommand {
	return []Subcommand{
		{Name: "count", Arity: 2, Summary: "Counts the commands.", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
			r.Integer(int64(len(c.Server.Catalog.Sorted)))
			return nil
		}},
		{Name: "list", Arity: -2, Summary: "Lists the names of commands.", Tips: "nondeterministic_output_order", Serve: commandList},
		{Name: "info", Arity: -2, Summary: "Shows the arity, flags and keys of commands.", Tips: "nondeterministic_output_order", Serve: commandDescribe},
		{Name: "docs", Arity: -2, Summary: "Shows the summaries of commands.", Tips: "nondeterministic_output_order", Serve: commandDocs},
		{Name: "getkeys", Arity: -3, Summary: "Finds the keys among the arguments of a command.", Serve: commandGetKeys},
		{Name: "getkeysandflags", Arity: -3, Summary: "Is COMMAND GETKEYS, with how each key is used.", Serve: commandGetKeysAndFlags},
	}
}

// commandList is COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]. It includes subcommands.
func commandList(c *Client, q command.Request, r *wire.Reply) error {
	names := c.Server.Catalog.FullNames()
	for _, cmd := range c.Server.Catalog.Sorted {
		names = append(names, cmd.Name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(q.Args) > 1 {
		matches, err := c.Server.commandFilter(q.Args[1:])
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !matches(name) })
	}
	r.Array(len(names))
	r.Texts(names...)
	return nil
}

func (s *Server) commandFilter(args [][]byte) (matches func(name string) bool, err error) {
	if len(args) != 3 || !strings.EqualFold(string(args[0]), "filterby") {
		return nil, wire.ErrSyntax
	}
	value := strings.ToLower(string(args[2]))
	switch strings.ToLower(string(args[1])) {
	case "module":
		return func(string) bool { return false }, nil
	case "aclcat":
		known := slices.Contains(command.Categories(), value)
		return func(name string) bool { return known && s.Catalog.RequestFor(name).In(value) }, nil
	case "pattern":
		pattern := glob.Compile([]byte(value))
		return func(name string) bool { return pattern.Match([]byte(name)) }, nil
	}
	return nil, wire.ErrSyntax
}

func commandDescribe(c *Client, q command.Request, r *wire.Reply) error {
	asked := q.Args[1:]
	if len(asked) == 0 {
		return DescribeCommands(c, q, r)
	}
	r.Array(len(asked))
	for _, name := range asked {
		words := bytes.SplitN(name, []byte("|"), 2)
		cmd := c.Server.Catalog.Find(words[0])
		if cmd != nil && (len(words) == 1 || c.Server.Catalog.Has(cmd.Name+"|"+wire.Excerpt(words[1]))) {
			c.describeCommand(command.Request{Spec: cmd, Args: words[1:]}, r)
		} else {
			r.Null()
		}
	}
	return nil
}

func commandDocs(c *Client, q command.Request, r *wire.Reply) error {
	var known []*command.Spec
	for _, name := range q.Args[1:] {
		if cmd := c.Server.Catalog.Find(name); cmd != nil {
			known = append(known, cmd)
		}
	}
	if len(q.Args) == 1 {
		known = c.Server.Catalog.Sorted
	}
	r.Dict(len(known))
	for _, cmd := range known {
		r.Text(cmd.Name)
		r.Dict(1)
		r.Texts("summary", cmd.Summary)
	}
	return nil
}

func commandGetKeys(c *Client, q command.Request, r *wire.Reply) error {
	asked, err := c.Server.requestWithKeys(q.Args[1:])
	if err == nil {
		r.Bulks(asked.AppendNamedKeys(nil))
	}
	return err
}

func commandGetKeysAndFlags(c *Client, q command.Request, r *wire.Reply) error {
	asked, err := c.Server.requestWithKeys(q.Args[1:])
	if err == nil {
		asked.DescribeKeys(r)
	}
	return err
}

// requestWithKeys parses the command whose keys a client asks for.
func (s *Server) requestWithKeys(args [][]byte) (command.Request, error) {
	const errUnknown = wire.Error("ERR Invalid command specified")
	asked := command.Request{Spec: s.Catalog.Find(args[0]), Args: args[1:]}
	if asked.Spec == nil {
		return asked, errUnknown
	}
	arity, exists := asked.FullArity()
	switch {
	case !exists:
		return asked, errUnknown
	case !asked.TakesKeys():
		return asked, wire.Error("ERR The command has no key arguments")
	case !command.Fits(arity, len(args)):
		return asked, wire.Error("ERR Invalid number of arguments specified for command")
	case len(asked.KeyArgs()) == 0 && !asked.Has(command.Script):
		return asked, wire.Error("ERR Invalid arguments specified for command")
	}
	return asked, nil
}
