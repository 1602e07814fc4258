package command

import (
	"github.com/ringraft/ringraft/internal/op"
)

// Lookup says how a burst of reads answers a command. See package pipeline.
type Lookup uint8

const (
	NoLookup        Lookup = iota // the command writes, needs the executor, or may take long
	LookUpValue                   // the string at its key
	LookUpValues                  // an array of the strings at its keys
	LookUpCount                   // how many of its keys exist
	LookUpStat                    // Spec.RenderStat describes its key
	LookUpElements                // the command of its name in package collection
	LookUpOperation               // what Spec.Op returns
)

// HasManyKeys reports whether all arguments are keys.
func (l Lookup) HasManyKeys() bool { return l == LookUpValues || l == LookUpCount }

// Keys returns the keys among a command's arguments.
func (l Lookup) Keys(args [][]byte) [][]byte {
	if l.HasManyKeys() {
		return args
	}
	return args[:1]
}

// FillElements is Spec.Op for LookUpElements, without an allocation. It returns false if the arguments are wrong.
func (cmd *Spec) FillElements(o *op.Elements, args [][]byte, seed uint64) bool {
	o.Key = args[0]
	o.Name = cmd.verb
	o.Args = args[1:]
	o.Seed = seed
	return cmd.check == nil || cmd.check(o.Args) == nil
}

// opStat is the Op of a row with LookUpStat.
func opStat(q Request) (op.Op, Render, error) { return op.Stat{Key: q.Args[0]}, q.RenderStat, nil }
