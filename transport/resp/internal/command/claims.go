package command

import (
	"slices"

	"github.com/ringraft/ringraft/internal/claim"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Estimate finds out from their arguments what some commands will store. A write that may replace data counts as freeing its whole key.
type Estimate struct {
	Rules   []rule.Rule
	Measure func(arg []byte) (length, dense int64) // see wire.Measure
	// ScriptString is the length of a long string that a script is known to make.
	ScriptString int64

	claim   claim.Claim
	flushes bool
}

// Claim returns that of all commands so far.
func (e *Estimate) Claim() claim.Claim {
	if e.flushes {
		return claim.Claim{Owner: e.claim.Owner}
	}
	return e.claim
}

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
	case q.Has(Flushes):
		e.flushes = true
	case q.Has(Script) && !q.Has(ReadOnly):
		e.addScript(q, keys)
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
		e.claim.Replace(keys[0], e.stringBytes(q.Args[1:2]))
	case "setex", "psetex", "restore", "restore-asking":
		e.claim.Replace(keys[0], e.stringBytes(q.Args[2:3]))
	case "append", "setrange":
		e.claim.Add(keys[0], claim.Write{Bytes: e.stringBytes(q.Args[1:]), Frees: q.Name == "setrange"})
	case "lpush", "rpush", "lpushx", "rpushx":
		e.claim.Add(keys[0], claim.Write{Bytes: e.elementBytes(q.Args[1:])})
	case "hset", "hmset", "hsetnx", "hsetex", "sadd", "zadd", "zincrby", "geoadd", "xadd", "lset", "linsert":
		e.claim.Add(keys[0], claim.Write{Bytes: e.elementBytes(q.Args[1:]), Frees: true})
	case "copy":
		if destination, _, err := copyOptions(q); err == nil {
			e.claim.Add(destination, claim.Write{CopyOf: keys[0], Frees: true})
		}
	default:
		e.claim.Add(keys[0], claim.Write{Frees: true})
	}
}

func (e *Estimate) addPairs(q Request) {
	args := q.Args
	if q.Keys.step == behindCount {
		args, _, _ = cutCountedPairs(args) // if the number is wrong, there are none
	}
	for pair := range slices.Chunk(args, 2) {
		e.claim.Replace(pair[0], e.stringBytes(pair[1:]))
	}
}

// addScript assumes that the script stores its arguments, if all its keys have the same rule.
func (e *Estimate) addScript(q Request, keys [][]byte) {
	bytes := max(e.stringBytes(q.Args[1:]), e.ScriptString)
	e.ScriptString = 0
	for _, key := range keys {
		e.claim.Add(key, claim.Write{Frees: true})
		if rulematch.Find(key, e.Rules) != rulematch.Find(keys[0], e.Rules) {
			bytes = 0
		}
	}
	for _, key := range keys { // they may be in several groups
		e.claim.Add(key, claim.Write{Bytes: bytes / int64(len(keys))})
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
