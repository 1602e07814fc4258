package command

import (
	"cmp"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file describes a command's keys in the form of Redis's key specifications. All of it follows from the row.

// The flags of the keys in options.
const (
	readKey        = "RO access"
	overwrittenKey = "OW update"
)

// keySpec tells a client how to find some keys in the arguments.
type keySpec struct {
	flags   string
	begin   int    // the first key, the number of keys, or where the search for keyword begins. 0: only the server can find the keys
	keyword string // the keys follow it
	counted bool   // the keys follow their number
	last    int    // counted from the first key, or from the end if it is negative
	step    int
	limit   int // 2: only the first half of the remaining arguments are keys
}

// slotArgs returns the fixed positions of the keys or shard channels.
func (q Request) slotArgs() KeyRange {
	switch {
	case q.HasShardChannels():
		return q.ShardChannels
	case !q.TakesKeys():
		return KeyRange{}
	}
	return q.Keys
}

// TakesKeys is HasKeys for the command with its subcommand.
func (q Request) TakesKeys() bool {
	return q.row().HasKeys() && !q.isContainer() && !q.isHelp()
}

// declaredKeyFlags returns the flags that hold whatever the options are.
func (q Request) declaredKeyFlags() (first, others string) {
	first, others, differ := strings.Cut(q.row().KeyFlags, ", ")
	if !differ {
		others = first
	}
	return first, others
}

// readsAndWrites reports whether Redis needs both rights for the i-th key.
func (q Request) readsAndWrites(i int) bool {
	flags, others := q.declaredKeyFlags()
	if i > 0 {
		flags = others
	}
	overwrites := q.keyFlagsByOption != nil && q.keyFlagsByOption(q.Args) == overwrittenKey
	return strings.HasPrefix(flags, "RW access ") && !overwrites
}

// unlessOption returns a Spec.keyFlagsByOption. The flags hold unless one of the options is among the arguments from a position on.
func unlessOption(flags string, from int, options ...string) func(args [][]byte) string {
	return func(args [][]byte) string {
		if hasOption(args[from:], options...) {
			return ""
		}
		return flags
	}
}

func (q Request) keySpecs() (specs []keySpec) {
	first, others := q.declaredKeyFlags()
	switch keys := q.slotArgs(); {
	case keys.step == 0:
	case keys.step == behindCount:
		specs = []keySpec{{flags: first, begin: 1, counted: true, step: pairs.step}}
	case keys.step == behindStreams:
		const shortestEnd = 3 // STREAMS key id
		specs = []keySpec{{flags: first, begin: -q.Arity - shortestEnd, keyword: "STREAMS", last: -1, step: 1, limit: 2}}
	case first == others || keys == OneKey:
		specs = []keySpec{keys.spec(first)}
	default:
		rest := KeyRange{keys.first + 1, keys.last, keys.step}
		specs = []keySpec{{flags: first, begin: keys.first, step: 1}, rest.spec(others)}
	}
	if q.Counted != 0 {
		specs = append(specs, keySpec{flags: others, begin: q.Counted, counted: true, step: 1})
	}
	return append(specs, q.optionKeys...)
}

func (k KeyRange) spec(flags string) keySpec {
	spec := keySpec{flags: flags, begin: k.first, last: k.last, step: k.step}
	if k.last > 0 {
		spec.last -= k.first
	}
	return spec
}

// storeKeys describes the keys of STORE and STOREDIST, for a command whose options begin at a position.
func storeKeys(begin int) []keySpec {
	return []keySpec{
		{flags: overwrittenKey, begin: begin, keyword: "STORE", step: 1},
		{flags: overwrittenKey, begin: begin, keyword: "STOREDIST", step: 1},
	}
}

func (s keySpec) write(r *wire.Reply) {
	method := func(name, kind string, fields int) {
		r.Text(name)
		r.Dict(2)
		r.Texts("type", kind, "spec")
		r.Dict(fields)
	}
	field := func(name string, value int) {
		r.Text(name)
		r.Integer(int64(value))
	}
	r.Dict(3)
	r.Text("flags")
	writeStatuses(r, strings.Fields(s.flags))
	switch {
	case s.begin == 0:
		method("begin_search", "unknown", 0)
	case s.keyword != "":
		method("begin_search", "keyword", 2)
		r.Texts("keyword", s.keyword)
		field("startfrom", s.begin)
	default:
		method("begin_search", "index", 1)
		field("index", s.begin)
	}
	switch {
	case s.begin == 0:
		method("find_keys", "unknown", 0)
	case s.counted:
		method("find_keys", "keynum", 3)
		field("keynumidx", 0)
		field("firstkey", 1)
		field("keystep", s.step)
	default:
		method("find_keys", "range", 3)
		field("lastkey", s.last)
		field("keystep", s.step)
		field("limit", s.limit)
	}
}

// DescribeKeys appends the reply of COMMAND GETKEYSANDFLAGS.
func (q Request) DescribeKeys(r *wire.Reply) {
	flags, others := q.actualKeyFlags()
	keys := q.AppendNamedKeys(nil)
	r.Array(len(keys))
	for _, key := range keys {
		r.Array(2)
		r.Bulk(key)
		writeStatuses(r, strings.Fields(flags))
		flags = others
	}
}

// actualKeyFlags is declaredKeyFlags for the options of q.
func (q Request) actualKeyFlags() (first, others string) {
	first, others = q.declaredKeyFlags()
	_, stores := q.StoreOption()
	switch {
	case stores:
		others = overwrittenKey
	case q.keyFlagsByOption != nil:
		first = cmp.Or(q.keyFlagsByOption(q.Args), first)
	}
	return strings.TrimSuffix(first, " variable_flags"), others
}
