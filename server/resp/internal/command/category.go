package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file applies a user's ACL rules to a command. See docs/decisions/0093-acl-rules.md.

// category is a set of commands that a rule can name. It has the rows with one of its flags, and those that name it in Spec.ACL.
type category struct {
	name  string
	flags Flags
}

// categories are in Redis's order.
var categories = []category{
	{"keyspace", Scans}, {"read", ReadOnly}, {"write", Write}, {"set", 0}, {"sortedset", 0}, {"list", 0}, {"hash", 0}, {"string", 0},
	{"bitmap", 0}, {"hyperloglog", 0}, {"geo", 0}, {"stream", 0}, {"pubsub", PubSub}, {"admin", Admin}, {"fast", Fast}, {"slow", 0},
	{"blocking", Blocking}, {"dangerous", Admin}, {"connection", NoAuth}, {"transaction", 0}, {"scripting", Script | ForScripts},
}

// helpCategories are those that HELP can share with the other subcommands.
const helpCategories = "keyspace stream slow connection scripting"

// Categories returns the names of all, sorted.
func Categories() (names []string) {
	for _, c := range categories {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return names
}

// In reports whether the command is in a category, which may be all.
func (q Request) In(name string) bool {
	switch {
	case name == "all":
		return true
	case q.isHelp() && !hasWord(helpCategories, name):
		return false
	case hasWord(q.ACL, name), hasWord(q.row().ACL, name):
		return true
	case name == q.NotIn, name == "read" && q.Has(Script):
		return false
	case name == "slow":
		return !q.Has(Fast)
	}
	return slices.ContainsFunc(categories, func(c category) bool { return q.Has(c.flags) && c.name == name })
}

// hasWord reports whether a word is in a list that is separated by spaces.
func hasWord(list, word string) bool {
	for listed := range strings.FieldsSeq(list) {
		if listed == word {
			return true
		}
	}
	return false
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
