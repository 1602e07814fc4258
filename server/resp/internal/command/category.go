package command

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file applies a user's ACL rules to a command. See docs/decisions/0093-acl-rules.md.

// category is a set of commands that a rule can name. It has the rows with its name or one of its flags. Redis's choice of the others
// follows no trait, and differs between subcommands, so they are listed. A test compares all with Redis.
type category struct {
	flags Flags
	also  []string // commands, or command|subcommand
}

const adminCommands = "role lastsave module acl|setuser acl|getuser acl|deluser acl|list acl|users acl|log acl|save acl|load acl|dryrun " +
	"client|kill client|unblock client|no-evict client|list client|pause client|unpause cluster|replicas cluster|slaves"

var categories = map[string]category{
	"string": {}, "bitmap": {}, "hyperloglog": {}, "hash": {}, "geo": {}, "stream": {}, "slow": {},
	"list":        {0, strings.Fields("sort sort_ro")},
	"set":         {0, strings.Fields("sort sort_ro")},
	"sortedset":   {0, strings.Fields("sort sort_ro")},
	"keyspace":    {Scans, strings.Fields("dbsize flushall flushdb swapdb object")},
	"connection":  {NoAuth, strings.Fields("ping echo client command wait waitaof asking readonly readwrite readmode writeorder")},
	"transaction": {0, strings.Fields("multi exec discard watch unwatch")},
	"read":        {0, strings.Fields("memory|usage")},
	"write":       {Write, strings.Fields("function|load function|delete function|flush function|restore")},
	"pubsub":      {flags: PubSub},
	"blocking":    {flags: Blocking},
	"fast":        {flags: Fast},
	"scripting":   {Script | ForScripts, strings.Fields("function")},
	"admin":       {Admin, strings.Fields(adminCommands)},
	"dangerous":   {Admin, strings.Fields(adminCommands + " flushall flushdb swapdb keys info sort sort_ro restore restore-asking")},
}

// Categories returns the names of all, sorted.
func Categories() []string { return slices.Sorted(maps.Keys(categories)) }

// In reports whether the command is in a category, which may be all.
func (q Request) In(name string) bool {
	switch {
	case name == "all" || name == q.Category:
		return true
	case q.isHelp() && !slices.Contains(helpCategories, name):
		return false
	case name == "slow":
		return !q.Has(Fast)
	case name == "read" && q.Has(ReadOnly) && !q.Has(Script) && !q.named("memory"):
		return true
	}
	c := categories[name]
	return q.Has(c.flags) || slices.ContainsFunc(c.also, q.named)
}

// named takes a command, or command|subcommand.
func (q Request) named(name string) bool {
	name, first, both := strings.Cut(name, "|")
	// Containers find their subcommands by ToLower, which also maps some other letters to those of ASCII.
	return name == q.Name && (!both || len(q.Args) > 0 && strings.ToLower(wire.Excerpt(q.Args[0])) == first)
}

// AllowedBy reports whether the last rule that matches the command allows it.
func (q Request) AllowedBy(rules []string) bool {
	for _, rule := range slices.Backward(rules) {
		if name, ok := strings.CutPrefix(rule[1:], "@"); ok && q.In(name) || q.named(rule[1:]) {
			return rule[0] == '+'
		}
	}
	return false
}

// Forbidden returns why the user may not run the command with any keys, or "".
func (q Request) Forbidden(u *access.User) wire.Error {
	switch rules := u.Commands(); {
	case len(rules) == 0 && q.Has(Admin) && !u.MayAll():
		return wire.NoPermission(access.Admin)
	case len(rules) > 0 && !q.Has(NoAuth) && !q.AllowedBy(rules):
		return wire.Error("NOPERM User " + u.Name() + " has no permissions to run the '" + q.FullName() + "' command")
	case !u.UsesAllDatabases() && q.leavesDatabases(u):
		return errOtherDatabase
	}
	return ""
}
