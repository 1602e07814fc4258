package command

import (
	"bytes"
	"fmt"
	"maps"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Catalog has all commands of a server.
type Catalog struct {
	Sorted []*Spec // by name. The position of a command is its ID
	byName map[string]*Spec
	// byClientName has the names that clients use, which [Catalog.Rename] can change.
	byClientName map[string]*Spec
}

// NewCatalog takes commands that are sorted by name, and completes them.
func NewCatalog(sorted []*Spec) *Catalog {
	c := &Catalog{Sorted: sorted, byName: make(map[string]*Spec, len(sorted))}
	for id, cmd := range sorted {
		cmd.ID = id
		cmd.Usage = new(usage.Counts)
		cmd.verb = []byte(cmd.Name)
		c.byName[cmd.Name] = cmd
	}
	c.byClientName = maps.Clone(c.byName)
	return c
}

// Rename gives commands other names for clients, or none for "". The names are in lower case. Unknown commands are passed over. It must
// be called before the catalog is used.
func (c *Catalog) Rename(names map[string]string) error {
	for name := range names {
		delete(c.byClientName, name)
	}
	for name, next := range names {
		if next == "" || c.byName[name] == nil {
			continue
		}
		if c.byClientName[next] != nil {
			return fmt.Errorf("the new name of the command %s is that of another one", name)
		}
		c.byClientName[next] = c.byName[name]
	}
	return nil
}

// Find returns the command that a client means by a name in any letter case, or nil.
func (c *Catalog) Find(name []byte) *Spec { return find(c.byClientName, name) }

// Original is Find without the changes of Rename.
func (c *Catalog) Original(name []byte) *Spec { return find(c.byName, name) }

// longestName is the length of the longest name of a command, in bytes.
const longestName = 64

func find(commands map[string]*Spec, name []byte) *Spec {
	var lower [longestName]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return commands[string(lower[:len(name)])]
}

// FullName returns the name of a command, or command|subcommand.
func (q Request) FullName() string {
	if q.Subcommands != nil && len(q.Args) > 0 {
		return q.Name + "|" + strings.ToLower(wire.Excerpt(q.Args[0]))
	}
	return q.Name
}

// FullNames returns the names of all commands, with command|subcommand instead of the containers.
func (c *Catalog) FullNames() (names []string) {
	for _, cmd := range c.Sorted {
		if cmd.Subcommands == nil {
			names = append(names, cmd.Name)
		}
		for _, sub := range cmd.Subcommands {
			names = append(names, cmd.Name+"|"+sub.Name)
		}
	}
	return names
}

// RequestFor returns a request for a full name. Its Spec is nil if there is no such command.
func (c *Catalog) RequestFor(fullName string) Request {
	words := bytes.SplitN([]byte(fullName), []byte("|"), 2)
	return Request{Spec: c.Original(words[0]), Args: words[1:]}
}

// Has reports whether there is a command or subcommand with a full name.
func (c *Catalog) Has(fullName string) bool {
	q := c.RequestFor(fullName)
	if q.Spec == nil {
		return false
	}
	_, exists := q.FullArity()
	return exists && (len(q.Args) == 0 || q.Subcommands != nil)
}

// FullArity returns the arity of a command, or of its subcommand if that exists.
func (q Request) FullArity() (arity int, exists bool) {
	switch {
	case q.Subcommands == nil || q.isContainer():
		return q.Arity, true
	case q.isHelp():
		return help.Arity, true
	}
	sub := q.row()
	if sub == q.Spec || !is(q.Args[0], sub.Name) {
		return 0, false
	}
	return sub.Arity, true
}

// SubcommandIndex returns the position of the request's subcommand in Subcommands, or -1.
func (q Request) SubcommandIndex() int {
	if q.Subcommands == nil || len(q.Args) == 0 {
		return -1
	}
	name := strings.ToLower(wire.Excerpt(q.Args[0]))
	for i := range q.Subcommands {
		if q.Subcommands[i].Name == name {
			return i
		}
	}
	return -1
}

// row returns that of the subcommand, if the request names one, or else that of the command.
func (q Request) row() *Spec {
	if i := q.SubcommandIndex(); i >= 0 {
		return &q.Subcommands[i]
	}
	return q.Spec
}

// Is reports whether the command, or its subcommand, has one of the traits.
func (q Request) Is(some Traits) bool { return q.row().Traits&some != 0 }
