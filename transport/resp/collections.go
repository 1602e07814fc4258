package resp

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// collectionCommands are those on the elements of one hash, set, sorted set, list or stream, or on the bits of one string. Each is a
// single operation, whose meaning package collection has.
func collectionCommands() []command {
	var list []command
	for _, name := range collection.Names() {
		if strings.Contains(name, "|") || strings.HasPrefix(name, "xread") {
			continue // see streamCommands
		}
		verb := collection.Find([]byte(name))
		cmd := command{name: name, arity: verb.Arity(), flags: "readonly", keys: oneKey, plan: planElements, summary: verb.Doc()}
		switch {
		case strings.HasSuffix(name, "scan"):
			cmd.arity, cmd.plan = -3, planScan
		case name == "pfcount":
			cmd.arity, cmd.keys, cmd.plan, cmd.steps = -2, allKeys, planCountDistinct, stepsCountDistinct
		case op.Delivers(name):
			cmd.flags, cmd.serve = "write fast", servePop
		case verb.OnlyRemoves():
			cmd.flags = "write fast"
		case verb.Writes():
			cmd.flags = "write denyoom"
		}
		if verb.Tells() || slices.Contains(rangeReads, name) {
			cmd.lookup = []byte(name)
		}
		list = append(list, cmd)
	}
	return list
}

// rangeReads are commands that look at no more than they answer with, if they have few arguments.
var rangeReads = []string{"hmget", "hgetall", "hkeys", "hvals", "lrange", "smembers", "smismember", "zrange", "zrevrange", "zmscore"}

func planElements(q query) (op.Op, render, error) {
	if err := judgeElements(q); err != nil {
		return nil, nil, err
	}
	answer := renderElements
	if q.name == "xadd" {
		answer = renderAdded
	}
	return elements(collection.Find([]byte(q.name)), q.args[0], q.args[1:]), answer, nil
}

func elements(verb *collection.Verb, key []byte, args [][]byte) op.Op {
	o := op.Element{Key: key, Name: []byte(verb.Name), Args: args, Seed: rand.Uint64()}
	if verb.Writes() {
		return o
	}
	return op.Elements(o)
}

// searches reports whether a command may look at all elements of a collection without changing it. Many of them in one entry would
// stop the other clients of the group for seconds.
func searches(name string) bool { return name == "lrem" || name == "linsert" || name == "lpos" }

// planScan is for HSCAN, SSCAN and ZSCAN. The pattern is applied here.
func planScan(q query) (op.Op, render, error) {
	verb := collection.Find([]byte(q.name))
	count, pattern, bare := []byte("10"), (*glob.Pattern)(nil), false
	for args := q.args[2:]; len(args) > 0; args = args[1:] {
		option := strings.ToLower(string(args[0]))
		if option == "novalues" && q.name == "hscan" {
			bare = true
			continue
		}
		if len(args) < 2 {
			return nil, nil, wire.ErrSyntax
		}
		args = args[1:]
		switch option {
		case "match":
			pattern = glob.Compile(args[0])
		case "count":
			if n, ok := number.ParseInteger(args[0]); ok && n < 1 {
				return nil, nil, wire.ErrSyntax
			}
			count = args[0]
		default:
			return nil, nil, wire.ErrSyntax
		}
	}
	step := 2 // a name and a value
	if q.name == "sscan" {
		step = 1
	}
	return elements(verb, q.args[0], [][]byte{q.args[1], count}), func(r *wire.Reply, res op.Result) {
		a, err := res.Elements()
		if err != nil {
			r.Fail(string(wire.ErrorOf(err)))
			return
		}
		found := [][]byte{}
		for i := 0; i+step <= len(a.List); i += step {
			switch {
			case pattern != nil && !pattern.Match(a.List[i]):
			case bare:
				found = append(found, a.List[i])
			default:
				found = append(found, a.List[i:i+step]...)
			}
		}
		r.Array(2)
		r.Text(strconv.FormatInt(a.Number, 10))
		r.Bulks(found)
	}, nil
}

func renderElements(r *wire.Reply, res op.Result) {
	a, err := res.ElementsHere()
	if err != nil {
		r.Fail(string(wire.ErrorOf(err)))
		return
	}
	writeAnswer(r, a)
}

// writeAnswer appends the answer of a command on elements.
func writeAnswer(r *wire.Reply, a collection.Answer) {
	switch a.Shape {
	case collection.Done:
		r.OK()
	case collection.Number:
		r.Integer(a.Number)
	case collection.Place:
		if a.Found {
			r.Integer(a.Number)
		} else {
			r.Null()
		}
	case collection.Value:
		r.Record(a.Value, a.Found)
	case collection.Score:
		if a.Found {
			r.Score(a.Value)
		} else {
			r.Null()
		}
	case collection.Nested:
		if a.Found {
			writeNested(r, a.Value)
		} else {
			r.NullArray()
		}
	case collection.Popped, collection.Ranked:
		switch {
		case !a.Found:
			r.NullArray()
		case a.Shape == collection.Popped:
			r.Bulks(a.List)
		default:
			r.Array(2)
			r.Integer(a.Number)
			r.Score(a.List[0])
		}
	case collection.Dict:
		r.Dict(len(a.List) / 2)
		r.Each(a.List, r.Bulk)
	case collection.One:
		r.Array(len(a.List))
		r.Element(a.List)
	case collection.Members:
		r.Set(len(a.List))
		r.Each(a.List, r.Bulk)
	case collection.Pairs:
		r.Pairs(a.List, r.Bulk)
	case collection.Scored:
		r.Pairs(a.List, r.Score)
	default:
		r.Array(len(a.List))
		r.Each(a.List, map[collection.Shape]func([]byte){
			collection.Flags: func(v []byte) { r.Flag(v != nil) }, collection.Scores: r.Score, collection.Numbers: r.Digits,
		}[a.Shape])
	}
}

// transfers says how to read all of a collection, and how to write it elsewhere.
var transfers = map[string]struct{ read, args, write string }{
	"hash": {"hgetall", "", "hset"}, "set": {"smembers", "", "sadd"}, "zset": {"zrange", "0 -1 withscores", "zadd"},
	"list": {"lrange", "0 -1", "rpush"}, "stream": {"stream|pairs", "", "stream|copy"},
}

// list executes a read that answers with a list of elements.
func (t *attempt) list(key []byte, name string, args ...[]byte) ([][]byte, error) {
	res := t.run(op.Elements{Key: key, Name: []byte(name), Args: args})
	a, err := res.Elements()
	if err != nil {
		return nil, wire.ErrorOf(err)
	}
	return a.List, nil
}

// transferBytes is how many bytes of elements one operation of a copy writes, at least, unless there are fewer.
const transferBytes = 256 << 10

// putCopy writes rec, which stands at from, to the key to.
func (t *attempt) putCopy(to, from []byte, rec op.Record) error {
	if !rec.Tree {
		return t.put(to, rec)
	}
	how := transfers[op.TypeOf(rec)]
	all, err := t.list(from, how.read, bytes.Fields([]byte(how.args))...)
	if err != nil {
		return err
	}
	if how.read == "zrange" { // members come before their scores
		for i := 0; i+1 < len(all); i += 2 {
			all[i], all[i+1] = all[i+1], all[i]
		}
	}
	t.Remove(to)
	if err := t.fill(to, how.write, all); err != nil {
		return err
	}
	if how.read == "hgetall" && t.conn.server.cfg.Cluster.Map().FeatureLevel >= op.FieldEnds {
		ends, err := t.list(from, "hash|ends")
		if err != nil {
			return err
		}
		if err := t.fill(to, "hash|end", ends); err != nil {
			return err
		}
	}
	if rec.Deadline != 0 {
		t.endAt(to, rec.Deadline)
	}
	return nil
}

// fill writes elements by several operations, if they are large.
func (t *attempt) fill(to []byte, write string, all [][]byte) error {
	for len(all) > 0 {
		n, size := 0, 0
		for n < len(all) && (size < transferBytes && n < op.MaxArguments || n%2 != 0) {
			size += len(all[n])
			n++
		}
		if res := t.run(op.Element{Key: to, Name: []byte(write), Args: all[:n], Seed: rand.Uint64()}); res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
		all = all[n:]
	}
	return nil
}
