package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file describes a command's keys in the form of Redis's key specifications. Their positions follow from the row.

// The flags of keys that many commands share.
const (
	readKey        = "RO access"
	modifiedKey    = "RW access update"
	overwrittenKey = "OW update"
)

// keyFlags has the commands whose keys are neither readKey nor modifiedKey. After a comma come the flags of all keys but the first.
var keyFlags = byCommand(map[string]string{
	"RO": `exists touch watch hexists hlen hstrlen llen scard sismember strlen type xlen zcard
		memory|usage object|encoding object|freq object|idletime object|refcount`,
	"RW update": `expire expireat geoadd hexpire hexpireat hmset hpersist hpexpire hpexpireat hset hsetex lset persist pexpire pexpireat
		setrange xack xadd xclaim xgroup|setid xsetid zadd`,
	"RW delete": `hdel lrem ltrim srem xautoclaim xdel xdelex xgroup|delconsumer xgroup|destroy xtrim
		zrem zremrangebylex zremrangebyrank zremrangebyscore`,

	"RO access":        "georadius georadiusbymember sort xreadgroup",
	"RW access":        "pfcount",
	"RW access delete": "blmpop blpop brpop bzmpop bzpopmax bzpopmin delifeq getdel hgetdel lmpop lpop rpop spop zmpop zpopmax zpopmin",
	"RW insert":        "append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create xgroup|createconsumer",
	"RW update delete": "xackdel",
	"OW insert":        "msetnx setnx",
	"OW update":        "mset msetex psetex restore restore-asking setex",
	"RM delete":        "del unlink",
	"not_key":          "spublish ssubscribe sunsubscribe",

	"RW access update variable_flags": "bitfield set",
	"RW delete variable_flags":        "delex",

	"OW update, RO access":        "bitop geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore zunionstore",
	"RW access insert, RO access": "pfmerge",
	"RO access, OW update":        "copy",
	"RW access delete, OW insert": "renamenx",
	"RW access delete, OW update": "rename",
	"RW access delete, RW insert": "blmove brpoplpush lmove rpoplpush smove",
})

// keylessSubcommands lack the key of their container's row.
var keylessSubcommands = strings.Fields("memory|doctor memory|purge memory|stats")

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
	case q.Name == "spublish":
		return OneKey
	case q.Name == "ssubscribe", q.Name == "sunsubscribe":
		return AllKeys
	case !q.TakesKeys():
		return KeyRange{}
	}
	return q.Keys
}

// TakesKeys is HasKeys for the command with its subcommand.
func (q Request) TakesKeys() bool {
	return q.HasKeys() && !q.isContainer() && !q.isHelp() && !slices.ContainsFunc(keylessSubcommands, q.named)
}

// declaredKeyFlags returns the flags that hold whatever the options are.
func (q Request) declaredKeyFlags() (first, others string) {
	listed := keyFlags[q.FullName()]
	first, others, differ := strings.Cut(listed, ", ")
	switch {
	case differ:
		return first, others
	case listed != "":
		return listed, listed
	case q.Has(ReadOnly):
		return readKey, readKey
	}
	return modifiedKey, modifiedKey
}

// readsAndWrites reports whether Redis needs both rights for the i-th key.
func (q Request) readsAndWrites(i int) bool {
	flags, others := q.declaredKeyFlags()
	if i > 0 {
		flags = others
	}
	if q.Name == "set" {
		return slices.ContainsFunc(q.Args[2:], func(arg []byte) bool { return is(arg, "get") })
	}
	return strings.HasPrefix(flags, "RW access ")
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
	return append(specs, q.optionKeySpecs()...)
}

func (k KeyRange) spec(flags string) keySpec {
	spec := keySpec{flags: flags, begin: k.first, last: k.last, step: k.step}
	if k.last > 0 {
		spec.last -= k.first
	}
	return spec
}

// optionKeySpecs describes the keys of BY, GET, STORE and STOREDIST.
func (q Request) optionKeySpecs() []keySpec {
	switch q.Name {
	case "sort_ro":
		return []keySpec{{flags: readKey}}
	case "sort":
		return []keySpec{{flags: readKey}, {flags: overwrittenKey}}
	case "georadius", "georadiusbymember":
		return []keySpec{
			{flags: overwrittenKey, begin: -q.Arity, keyword: "STORE", step: 1},
			{flags: overwrittenKey, begin: -q.Arity, keyword: "STOREDIST", step: 1},
		}
	}
	return nil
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
	hasOption := func(from int, options ...string) bool {
		return slices.ContainsFunc(q.Args[from:], func(arg []byte) bool { return is(arg, options...) })
	}
	first, others = q.declaredKeyFlags()
	_, stores := q.StoreOption()
	switch {
	case stores:
		others = overwrittenKey
	case q.Name == "set" && !hasOption(2, "get"):
		first = overwrittenKey
	case q.Name == "bitfield" && !hasOption(1, "set", "incrby"):
		first = readKey
	case q.Name == "delex" && !hasOption(1, "ifeq", "ifne", "ifdeq", "ifdne"):
		first = keyFlags["del"]
	}
	return strings.TrimSuffix(first, " variable_flags"), others
}
