package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file writes the reply of COMMAND, by which cluster clients route. Most of it follows from a command's row. The lists have the
// rest, by command or command|subcommand. A test compares each command with Redis.

// shownFlag is a flag of Redis. A command has it by one of its traits, or by name.
type shownFlag struct {
	name         string
	traits       Flags
	also, except []string
}

// shownFlags are in Redis's order.
var shownFlags = []shownFlag{
	{name: "write", traits: Write, also: categories["write"].also},
	{name: "readonly", traits: ReadOnly, except: keylessSubcommands},
	{
		name: "denyoom", traits: DenyOOM, also: strings.Fields("function|load function|restore hexpire hexpireat hpexpire hpexpireat"),
		except: strings.Fields("xgroup|delconsumer xgroup|destroy xgroup|setid"),
	},
	{name: "admin", traits: Admin, also: categories["admin"].also, except: strings.Fields("role lastsave")},
	{name: "pubsub", traits: PubSub},
	{name: "noscript", traits: NoScript},
	{name: "blocking", traits: Blocking, also: strings.Fields("wait waitaof")},
	{name: "loading", traits: Loading},
	{name: "stale", traits: Stale, also: strings.Fields("replconf script|load"), except: strings.Fields("module|list hotkeys")},
	{name: "skip_monitor", traits: SkipMonitor},
	{name: "skip_slowlog", traits: RunsQueue},
	{name: "asking", also: strings.Fields("restore-asking")},
	{name: "fast", traits: Fast},
	{name: "no_auth", traits: NoAuth},
	{name: "no_mandatory_keys", traits: Script},
	{name: "no_async_loading", also: strings.Fields("bgsave save sync")},
	{name: "no_multi", traits: NoMulti, except: strings.Fields("monitor replconf subscribe unsubscribe psubscribe punsubscribe ssubscribe sunsubscribe")},
	{name: "movablekeys", traits: MovableKeys},
	{name: "allow_busy", traits: NoAuth, also: strings.Fields("multi discard watch unwatch replconf shutdown script|kill function|kill function|stats")},
}

// shownCategories are in Redis's order.
var shownCategories = strings.Fields(`keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin fast slow
	blocking dangerous connection transaction scripting`)

// tips tell a client where to send a command, and how to merge the replies.
var tips = byCommand(map[string]string{
	"request_policy:multi_shard":                               "mget",
	"request_policy:multi_shard response_policy:agg_sum":       "del exists touch unlink",
	"request_policy:multi_shard response_policy:all_succeeded": "mset msetex",

	"request_policy:all_shards response_policy:agg_logical_and":                 "script|exists",
	"request_policy:all_shards response_policy:agg_min":                         "wait waitaof",
	"request_policy:all_shards response_policy:agg_sum":                         "dbsize",
	"request_policy:all_shards response_policy:all_succeeded":                   "flushall flushdb ping memory|purge function|delete function|flush function|load function|restore",
	"request_policy:all_shards response_policy:one_succeeded":                   "function|kill script|kill",
	"request_policy:all_shards response_policy:special nondeterministic_output": "randomkey",
	"request_policy:all_shards nondeterministic_output_order":                   "keys",
	"nondeterministic_output request_policy:all_shards response_policy:special": "info function|stats memory|doctor memory|stats",

	"request_policy:all_nodes nondeterministic_output":                         "slowlog|get",
	"request_policy:all_nodes response_policy:agg_sum":                         "latency|reset",
	"request_policy:all_nodes response_policy:agg_sum nondeterministic_output": "slowlog|len",
	"nondeterministic_output request_policy:all_nodes response_policy:special": "latency|doctor latency|histogram latency|history latency|latest",
	"request_policy:all_nodes response_policy:all_succeeded": `acl|deluser acl|save acl|setuser client|setinfo client|setname
		config|resetstat config|rewrite config|set script|flush script|load slowlog|reset`,

	"request_policy:special": "hotkeys|reset hotkeys|start hotkeys|stop",
	"nondeterministic_output request_policy:special response_policy:special": "scan hotkeys|get",

	"nondeterministic_output": `client|info client|list cluster|getkeysinslot cluster|info cluster|myshardid cluster|nodes cluster|replicas
		cluster|shards cluster|slaves cluster|slots dump hrandfield hscan lastsave object|encoding object|freq object|idletime
		object|refcount pttl spop srandmember sscan time ttl xadd xautoclaim xclaim xinfo|consumers xpending xtrim zrandmember zscan`,
	"nondeterministic_output_order": `command command|docs command|info command|list function|list module|list
		hgetall hkeys hvals sdiff sinter smembers sunion`,
})

// byCommand turns the names that have each value into the value of each name.
func byCommand(namesByValue map[string]string) map[string]string {
	values := map[string]string{}
	for value, names := range namesByValue {
		for name := range strings.FieldsSeq(names) {
			values[name] = value
		}
	}
	return values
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
	for _, flag := range shownFlags {
		has := q.Has(flag.traits) || slices.ContainsFunc(flag.also, q.named)
		if has && !slices.ContainsFunc(flag.except, q.named) {
			names = append(names, flag.name)
		}
	}
	return names
}

// helpCategories are those that HELP can share with the other subcommands.
var helpCategories = strings.Fields("keyspace stream slow connection scripting")

func (q Request) categoryNames() (names []string) {
	if q.needsSubcommand() {
		return []string{"@slow"}
	}
	for _, name := range shownCategories {
		if q.In(name) {
			names = append(names, "@"+name)
		}
	}
	return names
}

func (q Request) writeTips(r *wire.Reply, overlapping bool) {
	list := strings.Fields(tips[q.FullName()])
	if overlapping && (q.Has(Scans) || q.Name == "dbsize") { // a client that asks each master would get each key several times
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
