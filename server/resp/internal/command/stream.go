package command

import (
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func streamCommands() []Spec {
	return []Spec{
		{Name: "xack", Arity: -4, ACL: "stream", Summary: "Marks entries as done for a consumer group.",
			Flags: Write | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Op: opElements, Notify: notifyNothing},
		{Name: "xackdel", Arity: -6, ACL: "stream", Summary: "Marks entries as done for a consumer group, and removes them.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update delete", Claim: ClaimRemoval, Run: runElements, Notify: notifyDeleted},
		{Name: "xadd", Arity: -5, ACL: "stream", Summary: "Adds an entry at the end of a stream, and may trim it.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Tips: "nondeterministic_output",
			Op: opTrimming(renderAdded), Run: runTrimming("stream|add", renderAdded), Notify: notifyEntry},
		{Name: "xautoclaim", Arity: -6, ACL: "stream", Summary: "Finds idle pending entries, and gives them to a consumer.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Tips: "nondeterministic_output", Op: opOfGroup,
			Notify: notifyConsumer},
		{Name: "xclaim", Arity: -6, ACL: "stream", Summary: "Gives some pending entries to another consumer.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: ClaimRemoval, Tips: "nondeterministic_output", Op: opOfGroup,
			Notify: notifyConsumer},
		{Name: "xdel", Arity: -3, ACL: "stream", Summary: "Removes entries from a stream, by their ids.",
			Flags: Write | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "xdelex", Arity: -5, ACL: "stream", Summary: "Is XDEL, with regard to the consumer groups.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Run: runElements, Notify: notifyDeleted},
		{Name: "xgroup", Arity: -2, ACL: "stream", Summary: "Changes the consumer groups of a stream.",
			Flags: Write | DenyOOM, Keys: SecondKey, KeyFlags: "RW access update", Sources: NoSources, Claim: claimAnySize, Op: opSubcommand,
			Notify: notifyGroup,
			Subcommands: []Spec{
				{Name: "create", Arity: -5, Summary: "Adds a group to a stream.", Keys: SecondKey, KeyFlags: "RW insert"},
				{Name: "createconsumer", Arity: 5, Summary: "Adds a consumer to a group.", Keys: SecondKey, KeyFlags: "RW insert"},
				{Name: "delconsumer", Arity: 5, Summary: "Removes a consumer, with its pending entries.",
					Keys: SecondKey, KeyFlags: "RW delete", Shown: "-denyoom"},
				{Name: "destroy", Arity: 4, Summary: "Removes a group.", Keys: SecondKey, KeyFlags: "RW delete", Shown: "-denyoom"},
				{Name: "setid", Arity: -5, Summary: "Sets where a group continues to read.", Keys: SecondKey, KeyFlags: "RW update", Shown: "-denyoom"},
			}},
		{Name: "xinfo", Arity: -2, ACL: "stream", Summary: "Describes a stream and its consumer groups.",
			Flags: ReadOnly, Keys: SecondKey, KeyFlags: "RO access", Op: opSubcommand,
			Subcommands: []Spec{
				{Name: "consumers", Arity: 4, Summary: "Describes the consumers of a group.",
					Keys: SecondKey, KeyFlags: "RO access", Tips: "nondeterministic_output"},
				{Name: "groups", Arity: 3, Summary: "Describes the groups of a stream.", Keys: SecondKey, KeyFlags: "RO access"},
				{Name: "stream", Arity: -3, Summary: "Describes a stream.", Keys: SecondKey, KeyFlags: "RO access"},
			}},
		{Name: "xlen", Arity: 2, ACL: "stream", Summary: "Counts the entries of a stream.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "xpending", Arity: -3, ACL: "stream", Summary: "Shows the entries that a consumer group has read but not acknowledged.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opOfGroup, Lookup: LookUpOperation},
		{Name: "xrange", Arity: -4, ACL: "stream", Summary: "Reads a range of a stream, the oldest entry first.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "xread", Arity: -4, ACL: "stream", Summary: "Reads streams behind given ids, and may wait for entries.",
			Flags: ReadOnly | Blocking | MovableKeys, Keys: streamKeys, KeyFlags: "RO access", Op: opStreams, Run: runStreams},
		{Name: "xreadgroup", Arity: -7, ACL: "stream", Summary: "Is XREAD for a consumer of a group.",
			Flags: Write | Blocking | MovableKeys, Keys: streamKeys, KeyFlags: "RO access", Sources: NoSources, Claim: ClaimRemoval, Op: opStreams,
			Run: runStreams, Notify: notifyConsumer},
		{Name: "xrevrange", Arity: -4, ACL: "stream", Summary: "Reads a range of a stream, the newest entry first.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "xsetid", Arity: -3, ACL: "stream", Summary: "Sets the last id of a stream.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimAnySize, Op: opElements},
		{Name: "xtrim", Arity: -4, ACL: "stream", Summary: "Removes the oldest entries of a stream.",
			Flags: Write | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Tips: "nondeterministic_output",
			Op: opTrimming(RenderElements), Run: runTrimming("stream|trim", RenderElements)},
	}
}

// cutTrimOptions takes the options out of the arguments of XADD or XTRIM that their operations do not know:
//
//   - KEEPREF, DELREF or ACKED. It returns the last two as refs.
//   - LIMIT with an explicit =. Redis sends that to its replicas, which must ignore the limit.
func cutTrimOptions(args [][]byte) (rest [][]byte, refs []byte) {
	limit, exact := -1, false
options:
	for i := 0; i < len(args); {
		switch option := args[i]; {
		case refs == nil && is(option, "keepref", "delref", "acked"):
			refs, args = option, slices.Concat(args[:i], args[i+1:])
		case is(option, "nomkstream"):
			i++
		case is(option, "limit") && i+1 < len(args):
			limit, i = i, i+2
		case !is(option, "maxlen", "minid"):
			break options
		case i+2 < len(args) && is(args[i+1], "=", "~"):
			exact, i = is(args[i+1], "="), i+3
		default:
			i += 2
		}
	}
	if exact && limit >= 0 {
		if n, ok := number.ParseInteger(args[limit+1]); ok && n >= 0 {
			args = slices.Concat(args[:limit], args[limit+2:])
		}
	}
	if is(refs, "keepref") {
		return args, nil
	}
	return args, refs
}

// opTrimming is for XADD and XTRIM, and runTrimming for those that regard the consumer groups.
func opTrimming(render Render) func(Request) (op.Op, Render, error) {
	return func(q Request) (op.Op, Render, error) {
		args, refs := cutTrimOptions(q.Args[1:])
		if refs != nil {
			return nil, nil, nil
		}
		return elements(collection.Find([]byte(q.Name)), q.Args[0], args), render, nil
	}
}

func runTrimming(verb string, render Render) func(*Tx, Request, *wire.Reply) error {
	return func(t *Tx, q Request, r *wire.Reply) error {
		args, refs := cutTrimOptions(q.Args[1:])
		render(r, t.Apply(q.Spec, element(q.Args[0], verb, append([][]byte{refs}, args...))))
		return nil
	}
}

// renderAdded is for XADD, whose arguments only the operation counts.
func renderAdded(r *wire.Reply, res op.Result) {
	start := len(r.B)
	RenderElements(r, res)
	if string(r.B[start:]) == "-ERR wrong number of arguments\r\n" {
		r.B = r.B[:start]
		r.Fail(string(wire.ErrArity("xadd")))
	}
}

// notifyEntry is for XADD, which may also trim the stream.
func notifyEntry(t *Tx, o op.Element) func(op.Result, bool) {
	length := op.Elements{Key: o.Key, Name: []byte("xlen")}
	before := t.Run(length).Number
	return func(_ op.Result, changed bool) {
		t.notifyIf(changed, o, "xadd")
		t.notifyIf(changed && t.Run(length).Number <= before, o, "xtrim")
	}
}

// notifyDeleted is for commands that may change only the consumer groups.
func notifyDeleted(t *Tx, o op.Element) func(op.Result, bool) {
	length := op.Elements{Key: o.Key, Name: []byte("xlen")}
	before := t.Run(length).Number
	return func(op.Result, bool) { t.notifyIf(t.Run(length).Number < before, o, "xdel") }
}

// notifyGroup is for the subcommands of XGROUP.
func notifyGroup(t *Tx, o op.Element) func(op.Result, bool) {
	return func(_ op.Result, changed bool) { t.notifyIf(changed, o, strings.ReplaceAll(string(o.Name), "|", "-")) }
}

// notifyConsumer is for commands whose only event is that of a new consumer. Their first argument is its group.
func notifyConsumer(t *Tx, o op.Element) func(op.Result, bool) {
	count := func() int64 {
		list, _, _ := collection.NextPart(t.Run(op.Elements{Key: o.Key, Name: []byte("xinfo|consumers"), Args: o.Args[:1]}).Value)
		return list.Number
	}
	before := count()
	return func(op.Result, bool) { t.notifyIf(count() > before, o, "xgroup-createconsumer") }
}

// opSubcommand is for XGROUP and XINFO: a subcommand, a key, and the arguments.
func opSubcommand(q Request) (op.Op, Render, error) {
	verb := collection.Find([]byte(q.Name + "|" + strings.ToLower(string(q.Args[0]))))
	if verb == nil || len(q.Args) < 2 || !Fits(verb.Arity(), len(q.Args)) {
		return nil, nil, nil
	}
	return elements(verb, q.Args[1], q.Args[2:]), renderOfGroup(q.DB, q.Args[1]), nil
}

// opOfGroup is opElements for a command that fails without its consumer group.
func opOfGroup(q Request) (op.Op, Render, error) {
	o, _, err := opElements(q)
	return o, renderOfGroup(q.DB, q.Args[0]), err
}

func renderOfGroup(db DB, key []byte) Render {
	return func(r *wire.Reply, res op.Result) {
		res.Err = withKeyName(res.Err, db, key)
		RenderElements(r, res)
	}
}

// withKeyName replaces the key in a NOGROUP error by its name in a database. Package collection cannot do so: its errors are replicated
// state. err may be nil.
func withKeyName(err *op.Error, db DB, key []byte) *op.Error {
	if err == nil || !strings.HasPrefix(err.Message, "-NOGROUP ") {
		return err
	}
	name, inDB := db.Name(key)
	if !inDB {
		return err
	}
	const keyFirst, keyLast = "-NOGROUP No such key '", " for key name '"
	named := *err
	if rest, ok := strings.CutPrefix(err.Message, keyFirst+string(key)); ok {
		named.Message = keyFirst + string(name) + rest
	} else if front, ok := strings.CutSuffix(err.Message, keyLast+string(key)+"'"); ok {
		named.Message = front + keyLast + string(name) + "'"
	}
	return &named
}

// StreamsRead is an XREAD or XREADGROUP.
type StreamsRead struct {
	verb     *collection.Verb
	db       DB
	Keys     [][]byte
	IDs      [][]byte // the last ones that the client has seen
	count    []byte   // nil: not given
	Group    []byte   // nil: not given
	consumer []byte
	noAck    bool
	Waits    bool
	Timeout  time.Duration // of a client that waits; 0: none
}

// streamKeys are the keys behind the word STREAMS.
var streamKeys = KeyRange{step: behindStreams}

const behindStreams = -1

func (q Request) Streams() (s StreamsRead, err error) {
	s, err = parseStreams(q.Name, q.Args)
	s.db = q.DB
	return s, err
}

func parseStreams(name string, args [][]byte) (q StreamsRead, err error) {
	q.verb = collection.Find([]byte(name))
	for i := 0; i < len(args); i++ {
		more := len(args) - 1 - i
		switch option := strings.ToLower(string(args[i])); {
		case option == "block" && more > 0:
			i++
			q.Timeout, err = ParseMilliseconds(args[i])
			if err != nil {
				return q, err
			}
			q.Waits = true
		case option == "count" && more > 0:
			i++
			if _, ok := number.ParseInteger(args[i]); !ok {
				return q, wire.ErrNotInteger
			}
			q.count = args[i]
		case name == "xread" && (option == "group" && more > 1 || option == "noack"):
			return q, wire.Error("ERR The " + strings.ToUpper(option) + " option is only supported by XREADGROUP. You called XREAD instead.")
		case option == "group" && more > 1:
			q.Group, q.consumer = args[i+1], args[i+2]
			i += 2
		case option == "noack":
			q.noAck = true
		case option == "streams" && more > 0:
			rest := args[i+1:]
			if len(rest)%2 != 0 {
				newest := map[bool]string{true: "$", false: ">"}[name == "xread"]
				return q, wire.Error("ERR Unbalanced '" + name + "' list of streams: for each stream key an ID or '" + newest + "' must be specified.")
			}
			if name == "xreadgroup" && q.Group == nil {
				return q, wire.Error("ERR Missing GROUP option for XREADGROUP")
			}
			q.Keys, q.IDs = rest[:len(rest)/2], rest[len(rest)/2:]
			if name == "xreadgroup" && slices.ContainsFunc(q.IDs, isLast) {
				return q, errLastOfGroup
			}
			return q, nil
		default:
			return q, wire.ErrSyntax
		}
	}
	return q, wire.ErrSyntax
}

// isLast reports whether an id asks for the last entry.
func isLast(id []byte) bool { return string(id) == "+" }

const errLastOfGroup = wire.Error("ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by " +
	"specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.")

// op returns the operation on one of the streams.
func (q *StreamsRead) op(i int) op.Op {
	if isLast(q.IDs[i]) {
		return op.Elements{Key: q.Keys[i], Name: []byte("xrevrange"), Args: words("+", "-", "count", "1")}
	}
	args := [][]byte{q.IDs[i]}
	if q.Group != nil {
		args = [][]byte{q.Group, q.consumer, q.IDs[i]}
	}
	if q.count != nil {
		args = append(args, q.count)
	} else if q.noAck {
		args = append(args, []byte("0"))
	}
	if q.noAck {
		args = append(args, []byte("noack"))
	}
	return elements(q.verb, q.Keys[i], args)
}

// opStreams is for one stream, unless the client waits.
func opStreams(q Request) (op.Op, Render, error) {
	s, err := q.Streams()
	if err != nil || len(s.Keys) > 1 || s.Waits {
		return nil, nil, err
	}
	return s.op(0), func(r *wire.Reply, res op.Result) {
		if err := s.answer(r, func(op.Op) op.Result { return res }); err != nil {
			r.Fail(err.Error())
		}
	}, nil
}

// streamEntries are those that a client gets of one stream.
type streamEntries struct{ name, entries []byte }

// Read returns what there is in the streams.
func (q *StreamsRead) Read(run func(op.Op) op.Result) (all []streamEntries, err error) {
	for i, key := range q.Keys {
		res := run(q.op(i))
		a, err := res.Elements()
		if err != nil {
			return all, wire.ErrorOf(withKeyName(err, q.db, key))
		}
		if entries, _, _ := collection.NextPart(a.Value); a.Found && (entries.Number > 0 || !isLast(q.IDs[i])) {
			name, _ := q.db.Name(key)
			all = append(all, streamEntries{name, a.Value})
		}
	}
	return all, nil
}

func (q *StreamsRead) answer(r *wire.Reply, run func(op.Op) op.Result) error {
	all, err := q.Read(run)
	if err == nil {
		WriteStreams(r, all)
	}
	return err
}

func WriteStreams(r *wire.Reply, all []streamEntries) {
	switch {
	case len(all) == 0:
		r.NullArray()
	case r.Proto < 3:
		r.Array(len(all))
	default:
		r.Dict(len(all))
	}
	for _, s := range all {
		if r.Proto < 3 {
			r.Array(2)
		}
		r.Bulk(s.name)
		writeNested(r, s.entries)
	}
}

// runStreams is for several streams, and for one in a transaction. There nobody waits.
func runStreams(t *Tx, q Request, r *wire.Reply) error {
	s, err := q.Streams()
	if err != nil {
		return err
	}
	before := t.Savepoint()
	if err = s.answer(r, func(o op.Op) op.Result { return t.Apply(q.Spec, o) }); err != nil {
		t.Rollback(before) // the streams in front of the one that failed
	}
	return err
}

// writeNested appends an answer with lists in lists.
func writeNested(r *wire.Reply, b []byte) {
	for p, rest, ok := collection.NextPart(b); ok; p, rest, ok = collection.NextPart(rest) {
		switch p.Kind {
		case collection.PartList:
			r.Array(int(p.Number))
		case collection.PartDict:
			r.Dict(int(p.Number))
		case collection.PartText:
			r.Bulk(p.Text)
		case collection.PartInteger:
			r.Integer(p.Number)
		case collection.PartNull:
			r.Null()
		case collection.PartNoList:
			r.NullArray()
		}
	}
}
