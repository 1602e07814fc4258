package resp

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// streamCommands are those on streams whose first argument is not a key. For the others see collectionCommands.
func streamCommands() []command {
	return []command{
		{name: "xread", arity: -4, flags: "readonly blocking movablekeys", keys: streamKeys, plan: planStreams, serve: awaitStreams, steps: stepsStreams, summary: "Reads new entries of streams."},
		{name: "xreadgroup", arity: -7, flags: "write blocking movablekeys", keys: streamKeys, plan: planStreams, serve: awaitStreams, steps: stepsStreams, summary: "Reads entries of streams as a member of a consumer group."},
		{name: "xgroup", arity: -2, flags: "write denyoom", keys: keyRange{2, 2, 1}, plan: planSubcommand, subcommands: subcommandsOf("xgroup"), summary: "Changes the consumer groups of a stream."},
		{name: "xinfo", arity: -2, flags: "readonly", keys: keyRange{2, 2, 1}, plan: planSubcommand, subcommands: subcommandsOf("xinfo"), summary: "Tells of a stream and its consumer groups."},
	}
}

// subcommandsOf returns what container needs to explain a command, or what is wrong with it. planSubcommand does all the rest.
func subcommandsOf(name string) (list []subcommand) {
	for _, verb := range collection.Names() {
		if sub, ok := strings.CutPrefix(verb, name+"|"); ok {
			arity := collection.Find([]byte(verb)).Arity()
			if arity++; arity <= 0 {
				arity -= 2
			}
			list = append(list, subcommand{name: sub, arity: arity})
		}
	}
	return list
}

// planSubcommand is for XGROUP and XINFO: a subcommand, a key, and the arguments.
func planSubcommand(q query) (op.Op, render, error) {
	verb := collection.Find([]byte(q.name + "|" + strings.ToLower(string(q.args[0]))))
	if verb == nil || len(q.args) < 2 || !fits(verb.Arity(), len(q.args)) {
		return nil, nil, nil
	}
	return elements(verb, q.args[1], q.args[2:]), renderElements, nil
}

// streamsQuery is an XREAD or XREADGROUP.
type streamsQuery struct {
	verb     *collection.Verb
	db       database
	keys     [][]byte
	ids      [][]byte // the last ones that the client has seen
	count    []byte   // nil: not given
	group    []byte   // nil: not given
	consumer []byte
	noAck    bool
	waits    bool
	timeout  time.Duration // of a client that waits; 0: none
}

// streamKeys are the keys behind the word STREAMS.
var streamKeys = keyRange{step: behindStreams}

const behindStreams = -1

func (q query) streams() (s streamsQuery, err error) {
	s, err = parseStreams(q.name, q.args)
	s.db = q.db
	return s, err
}

// waitsForStreams reports whether a command is an XREAD or XREADGROUP with BLOCK.
func waitsForStreams(q query) bool {
	if q.keys.step != behindStreams {
		return false
	}
	s, err := q.streams()
	return err == nil && s.waits
}

func parseStreams(name string, args [][]byte) (q streamsQuery, err error) {
	q.verb = collection.Find([]byte(name))
	for i := 0; i < len(args); i++ {
		more := len(args) - 1 - i
		switch option := strings.ToLower(string(args[i])); {
		case option == "block" && more > 0:
			i++
			ms, ok := number.ParseInteger(args[i])
			switch {
			case !ok:
				return q, wire.Error("ERR timeout is not an integer or out of range")
			case ms < 0:
				return q, wire.Error("ERR timeout is negative")
			}
			q.waits, q.timeout = true, time.Duration(min(ms, int64(forEver/time.Millisecond)))*time.Millisecond
		case option == "count" && more > 0:
			i++
			if _, ok := number.ParseInteger(args[i]); !ok {
				return q, wire.ErrNotInteger
			}
			q.count = args[i]
		case name == "xread" && (option == "group" && more > 1 || option == "noack"):
			return q, wire.Error("ERR The " + strings.ToUpper(option) + " option is only supported by XREADGROUP. You called XREAD instead.")
		case option == "group" && more > 1:
			q.group, q.consumer = args[i+1], args[i+2]
			i += 2
		case option == "noack":
			q.noAck = true
		case option == "streams" && more > 0:
			rest := args[i+1:]
			if len(rest)%2 != 0 {
				newest := map[bool]string{true: "$", false: ">"}[name == "xread"]
				return q, wire.Error("ERR Unbalanced '" + name + "' list of streams: for each stream key an ID or '" + newest + "' must be specified.")
			}
			if name == "xreadgroup" && q.group == nil {
				return q, wire.Error("ERR Missing GROUP option for XREADGROUP")
			}
			q.keys, q.ids = rest[:len(rest)/2], rest[len(rest)/2:]
			return q, nil
		default:
			return q, wire.ErrSyntax
		}
	}
	return q, wire.ErrSyntax
}

// op returns the operation on one of the streams.
func (q *streamsQuery) op(i int) op.Op {
	args := [][]byte{q.ids[i]}
	if q.group != nil {
		args = [][]byte{q.group, q.consumer, q.ids[i]}
	}
	if q.count != nil {
		args = append(args, q.count)
	} else if q.noAck {
		args = append(args, []byte("0"))
	}
	if q.noAck {
		args = append(args, []byte("noack"))
	}
	return elements(q.verb, q.keys[i], args)
}

// planStreams is for one stream, unless the client waits.
func planStreams(q query) (op.Op, render, error) {
	s, err := q.streams()
	if err != nil || len(s.keys) > 1 || s.waits {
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

// streamsBytes is how many bytes of entries a client gets before the other streams have to wait for its next command.
const streamsBytes = 8 << 20

// read returns what there is in the streams.
func (q *streamsQuery) read(run func(op.Op) op.Result) (all []streamEntries, err error) {
	size := 0
	for i, key := range q.keys {
		if size > streamsBytes {
			break
		}
		res := run(q.op(i))
		a, err := res.Elements()
		if err != nil {
			return all, wire.ErrorOf(err)
		}
		if a.Found {
			name, _ := q.db.name(key)
			all = append(all, streamEntries{name, a.Value})
			size += len(a.Value)
		}
	}
	return all, nil
}

func (q *streamsQuery) answer(r *wire.Reply, run func(op.Op) op.Result) error {
	all, err := q.read(run)
	if err == nil {
		writeStreams(r, all)
	}
	return err
}

func writeStreams(r *wire.Reply, all []streamEntries) {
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

// stepsStreams is for several streams, and for one in a transaction. There nobody waits.
func stepsStreams(t *attempt, q query, r *wire.Reply) error {
	s, err := q.streams()
	if err != nil {
		return err
	}
	before := t.copy()
	if err = s.answer(r, t.run); err != nil {
		t.rewind(before) // the streams in front of the one that failed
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
