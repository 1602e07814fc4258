package command

import (
	"slices"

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
	case q.Claim != nil:
		q.Claim(e, q, keys)
	}
}

// The values of Spec.Claim follow.

func claimNothing(*Estimate, Request, [][]byte) {}

// ClaimRemoval is for a write that runs even in a full group.
func ClaimRemoval(e *Estimate, _ Request, keys [][]byte) {
	for _, key := range keys {
		e.claim.Replace(key, 0)
	}
}

// claimAnySize is for a write whose arguments do not tell how much it stores.
func claimAnySize(e *Estimate, _ Request, keys [][]byte) {
	e.claim.Add(keys[0], claim.Write{Frees: true})
}

func claimString(e *Estimate, q Request, keys [][]byte) {
	e.addCondition(keys[0], q.Args[2:])
	e.addString(keys[0], q.Args[1])
}

func claimNewString(e *Estimate, q Request, keys [][]byte) {
	e.claim.Require(keys[0], false)
	e.addString(keys[0], q.Args[1])
}

func claimTimedString(e *Estimate, q Request, keys [][]byte) { e.addString(keys[0], q.Args[2]) }

func claimAppend(e *Estimate, q Request, keys [][]byte) {
	e.claim.Add(keys[0], claim.Write{Bytes: e.stringBytes(q.Args[1:])})
}

func claimOverwrite(e *Estimate, q Request, keys [][]byte) {
	e.claim.Add(keys[0], claim.Write{Bytes: e.stringBytes(q.Args[1:]), Frees: true})
}

func claimElements(e *Estimate, q Request, keys [][]byte) {
	e.claim.AddElements(keys[0], q.Name, q.Args[1:], e.elementBytes(q.Args[1:]))
}

func claimCopy(e *Estimate, q Request, keys [][]byte) {
	destination, replace, err := copyOptions(q)
	if err != nil {
		return
	}
	if !replace {
		e.claim.Require(destination, false)
	}
	e.claim.Add(destination, claim.Write{CopyOf: keys[0], Frees: true})
}

func claimPairs(e *Estimate, q Request, _ [][]byte) {
	args := q.Args
	var options [][]byte
	if q.Keys.step == behindCount {
		args, options, _ = cutCountedPairs(args) // if the number is wrong, there are none
	}
	e.addPairs(args, options)
}

func claimNewPairs(e *Estimate, q Request, _ [][]byte) { e.addPairs(q.Args, words("nx")) }

func (e *Estimate) addPairs(args, options [][]byte) {
	for pair := range slices.Chunk(args, 2) {
		if len(pair) == 2 {
			e.addCondition(pair[0], options)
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

func (e *Estimate) addCondition(key []byte, options [][]byte) {
	switch {
	case claim.HasOption(options, "nx"):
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
