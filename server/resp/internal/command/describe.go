package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file writes the reply of COMMAND, by which cluster clients route. All of it follows from a command's row. A test compares each
// command with Redis.

// shownFlag is a flag of Redis. A command has it by one of its own flags, by a category, or by Spec.Shown.
type shownFlag struct {
	name  string
	flags Flags
}

// shownFlags are in Redis's order.
var shownFlags = []shownFlag{
	{"write", Write}, {"readonly", ReadOnly}, {"denyoom", DenyOOM}, {"admin", Admin}, {"pubsub", PubSub}, {"noscript", NoScript},
	{"blocking", Blocking}, {"loading", Loading}, {"stale", Stale}, {"skip_monitor", SkipMonitor}, {"skip_slowlog", RunsQueue},
	{"asking", 0}, {"fast", Fast}, {"no_auth", NoAuth}, {"no_mandatory_keys", Script}, {"no_async_loading", 0}, {"no_multi", NoMulti},
	{"movablekeys", MovableKeys}, {"allow_busy", NoAuth},
}

// Describe appends the description of a command, or of the subcommand in its first argument. overlapping says that the client sees several
// masters, each of which lists all keys.
func (q Request) Describe(r *wire.Reply, overlapping bool) {
	specs := q.keySpecs()
	keys := q.slotArgs()
	arity, _ := q.FullArity()
	r.Array(10)
	r.Text(q.FullName())
	r.Integer(int64(arity))
	writeStatuses(r, q.flagNames())
	r.Integer(int64(keys.first))
	r.Integer(int64(keys.last))
	r.Integer(int64(max(keys.step, 0)))
	writeStatuses(r, q.categoryNames())
	q.writeTips(r, overlapping)
	r.Set(len(specs))
	for _, spec := range specs {
		spec.write(r)
	}
	if !q.isContainer() {
		r.Set(0)
		return
	}
	r.Array(len(q.Subcommands) + 1)
	for _, sub := range append(slices.Clip(q.Subcommands), help) {
		Request{Spec: q.Spec, Args: words(sub.Name)}.Describe(r, overlapping)
	}
}

func (q Request) isContainer() bool { return q.Subcommands != nil && len(q.Args) == 0 }

// needsSubcommand reports whether q is a container that does nothing by itself. The traits of its row are those of its subcommands.
func (q Request) needsSubcommand() bool { return q.isContainer() && !Fits(q.Arity, 1) }

func (q Request) isHelp() bool {
	return q.Subcommands != nil && len(q.Args) > 0 && is(q.Args[0], help.Name)
}

func (q Request) flagNames() (names []string) {
	switch {
	case q.needsSubcommand():
		return nil
	case q.isHelp() && q.Has(Loading):
		return []string{"loading", "stale"}
	case q.isHelp():
		return []string{"stale"}
	}
	shown := q.row().Shown
	for _, flag := range shownFlags {
		has := q.Has(flag.flags) || q.In(flag.name) || hasWord(shown, "+"+flag.name)
		if has && !hasWord(shown, "-"+flag.name) {
			names = append(names, flag.name)
		}
	}
	return names
}

func (q Request) categoryNames() (names []string) {
	if q.needsSubcommand() {
		return []string{"@slow"}
	}
	for _, c := range categories {
		if q.In(c.name) {
			names = append(names, "@"+c.name)
		}
	}
	return names
}

func (q Request) writeTips(r *wire.Reply, overlapping bool) {
	list := strings.Fields(q.row().Tips)
	if q.isHelp() {
		list = nil
	}
	if overlapping && q.Has(Scans|CountsAllKeys) { // a client that asks each master would get each key several times
		list = slices.DeleteFunc(list, func(tip string) bool { return strings.Contains(tip, "_policy:") })
	}
	r.Set(len(list))
	r.Texts(list...)
}

func writeStatuses(r *wire.Reply, names []string) {
	r.Set(len(names))
	for _, name := range names {
		r.Simple(name)
	}
}
