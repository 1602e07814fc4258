package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Estimate finds out from their arguments what some commands will store. A write that may replace data counts as freeing its whole key.
type Estimate struct {
	Measure func(arg []byte) (length, dense int64) // see wire.Measure

	claim claim.Claim
}

// Claim returns that of all commands so far.
func (e *Estimate) Claim() claim.Claim { return e.claim }

// Add adds a command whose keys have the prefix of their database.
func (e *Estimate) Add(q Request) {
	keys := q.AppendUsedKeys(nil)
	if len(keys) == 0 || q.Has(PubSub) {
		keys = [][]byte{q.DB.Key(nil)}
	}
	if e.claim.Owner == nil {
		e.claim.Owner = keys[0]
	}
	switch {
	case q.Has(Flushes), q.Has(Script) && !q.Has(ReadOnly):
		e.claim.Uncertain = true
	case !q.Has(Write) || !q.HasKeys():
	case q.Has(DenyOOM):
		e.addWrite(q, keys)
	case slices.Contains([]string{"expire", "pexpire", "expireat", "pexpireat", "persist"}, q.Name):
	default:
		for _, key := range keys {
			e.claim.Replace(key, 0)
		}
	}
}

func (e *Estimate) addWrite(q Request, keys [][]byte) {
	switch q.Name {
	case "mset", "msetnx", "msetex":
		e.addPairs(q)
	case "set", "setnx", "getset":
		e.addCondition(keys[0], q.Name, q.Args[2:])
		e.addString(keys[0], q.Args[1])
	case "setex", "psetex", "restore", "restore-asking":
		e.addString(keys[0], q.Args[2])
	case "append", "setrange":
		e.claim.Add(keys[0], claim.Write{Bytes: e.stringBytes(q.Args[1:]), Frees: q.Name == "setrange"})
	case "lpush", "rpush", "lpushx", "rpushx", "hset", "hmset", "hsetnx", "hsetex", "sadd", "zadd", "zincrby", "geoadd", "xadd", "lset", "linsert":
		e.claim.AddElements(keys[0], q.Name, q.Args[1:], e.elementBytes(q.Args[1:]))
	case "copy":
		destination, replace, err := copyOptions(q)
		if err != nil {
			return
		}
		if !replace {
			e.claim.Require(destination, false)
		}
		e.claim.Add(destination, claim.Write{CopyOf: keys[0], Frees: true})
	default:
		e.claim.Add(keys[0], claim.Write{Frees: true})
	}
}

func (e *Estimate) addPairs(q Request) {
	args := q.Args
	var options [][]byte
	if q.Keys.step == behindCount {
		args, options, _ = cutCountedPairs(args) // if the number is wrong, there are none
	}
	for pair := range slices.Chunk(args, 2) {
		if len(pair) == 2 {
			e.addCondition(pair[0], q.Name, options)
			e.addString(pair[0], pair[1])
		}
	}
}

func (e *Estimate) addString(key, value []byte) {
	length, dense := e.Measure(value)
	if dense < length && !wire.IsLong(int(dense)) { // over a bitmap, its zeros would not count
		e.claim.Require(key, false)
	}
	e.claim.Replace(key, e.stringBytes([][]byte{value}))
}

func (e *Estimate) addCondition(key []byte, name string, options [][]byte) {
	switch {
	case strings.HasSuffix(name, "nx"), claim.HasOption(options, "nx"):
		e.claim.Require(key, false)
	case claim.HasOption(options, "xx"):
		e.claim.Require(key, true)
	case claim.HasOption(options, "ifeq", "ifne", "ifdeq", "ifdne"):
		e.claim.Uncertain = true
	}
}

func (e *Estimate) stringBytes(args [][]byte) (sum int64) {
	for _, arg := range args {
		length, dense := e.Measure(arg)
		if wire.IsLong(int(dense)) { // only a draft counts without its zeros
			length = dense
		}
		sum += length
	}
	return sum
}

func (e *Estimate) elementBytes(args [][]byte) (sum int64) {
	for _, arg := range args {
		length, _ := e.Measure(arg)
		sum += length
	}
	return sum
}
