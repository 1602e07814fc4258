package collection

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/number"
)

// Type is what a collection is. Types are in logs and snapshots.
type Type byte

// The types.
const (
	Hash   Type = 'h'
	Set    Type = 's'
	Sorted Type = 'z'
	List   Type = 'l'
	Stream Type = 'x'
	Queue  Type = 'q' // see queue.go
	Text   Type = 't' // a string: no collection, but it has commands like one
	Any    Type = 'a' // whichever of the five there is: for commands, not for collections
)

// String returns the name that Redis's TYPE has for it.
func (t Type) String() string {
	if t == Queue {
		return "queue"
	}
	return datatype.ByTag(byte(t)).Name
}

// Verb is a command.
type Verb struct {
	Name   string // in lower case
	Type   Type
	access access
	least  int // arguments, without the key
	most   int // -1: any number
	parse  parser
}

// access is what a command does to a collection.
type access uint8

const (
	reads access = iota
	writes
	removes // only that, so it needs no memory
)

// parser returns what does a command, or why its arguments make none. With an error, the first result is not used.
type parser func(args [][]byte) (do, error)

// do does a command. It changes the tree through put, remove, cut, set and unset, which note the change.
type do func(c *Call)

// refusal is an error in the words of Redis. If it has a first word of its own, instead of ERR, that begins with -.
type refusal string

func (r refusal) Error() string { return string(r) }

func refusalf(format string, args ...any) refusal { return refusal(fmt.Sprintf(format, args...)) }

// Errors, in the words that clients know.
var (
	ErrSyntax      = errors.New("syntax error")
	ErrArguments   = errors.New("wrong number of arguments")
	ErrInteger     = errors.New("value is not an integer or out of range")
	ErrPositive    = errors.New("value is out of range, must be positive")
	ErrTooMany     = errors.New("value is out of range")
	ErrFloat       = errors.New("value is not a valid float")
	ErrHashInteger = errors.New("hash value is not an integer")
	ErrHashFloat   = errors.New("hash value is not a float")
	ErrOverflow    = errors.New("increment or decrement would overflow")
	ErrNaN         = errors.New("increment would produce NaN or Infinity")
	ErrNoSuchKey   = errors.New("no such key")
	ErrOutOfRange  = errors.New("index out of range")
	ErrLongAnswer  = errors.New("the answer would have too many elements. Ask for a part, or use SCAN, HSCAN, SSCAN or ZSCAN")
)

var verbs = table(hashVerbs(), setVerbs(), sortedVerbs(), listVerbs(), streamVerbs(), textVerbs(), endVerbs(), anyVerbs(), queueVerbs(), referenceVerbs())

// ends are the commands on the deadlines of fields.
var ends = table(endVerbs())

// heedGroups are the commands of references.go.
var heedGroups = table(referenceVerbs())

func table(lists ...[]Verb) map[string]*Verb {
	t := map[string]*Verb{}
	for _, list := range lists {
		for i := range list {
			t[list[i].Name] = &list[i]
		}
	}
	return t
}

// Find returns the command with a name in lower case, nil if there is none.
func Find(name []byte) *Verb { return verbs[string(name)] }

// Names returns the names of all commands, sorted.
func Names() []string { return slices.Sorted(maps.Keys(verbs)) }

// Doc says in a few words what the command does.
func (v *Verb) Doc() string {
	what := map[access]string{reads: "Reads", writes: "Changes", removes: "Removes elements of"}[v.access]
	return what + " a " + v.Type.String() + "."
}

// Arity is what Redis says of the number of arguments: with name and key, and negative if there can be more.
func (v *Verb) Arity() int {
	if v.least == v.most {
		return 2 + v.least
	}
	return -2 - v.least
}

// Check returns why the arguments make no command, or nil.
func (v *Verb) Check(args [][]byte) error {
	_, err := v.ready(args)
	if err == nil && v.Name == "queue|settle" { // it asks for no memory, so no job may grow. Do allows that: old logs can have it
		for _, arg := range args[1:] {
			if o, _ := readOutcome(arg); o.Grows() {
				return errOutcome
			}
		}
	}
	return err
}

// Takes reports whether the command can have n arguments behind its key.
func (v *Verb) Takes(n int) bool { return n >= v.least && (v.most < 0 || n <= v.most) }

func (v *Verb) ready(args [][]byte) (do, error) {
	if !v.Takes(len(args)) {
		return nil, ErrArguments
	}
	return v.parse(args)
}

// Do does the command, and reports whether the tree has changed.
func (v *Verb) Do(c *Call, args [][]byte) (answer Answer, changed bool) {
	run, err := v.ready(args)
	if err != nil {
		return Answer{Err: err}, false
	}
	c.args = args
	c.prepareInline(v, args)
	if c.DensePages && v.Type != Text {
		c.SkipUnchanged()
	}
	if c.Compact && (v.Type == Hash || v.Type == Set || v.Type == Sorted) {
		c.ShortenInnerPages()
	}
	if v.Type == Hash && v.Writes() {
		c.removeEnded()
	}
	c.packs = c.DensePages && (v.Type == List || v.Type == Stream)
	run(c)
	c.save()
	if c.DensePages && c.changed && v.Type == Hash {
		c.flagLasting()
	}
	if c.Most > 0 && len(c.List) > c.Most {
		return Answer{Err: ErrLongAnswer}, false
	}
	if c.omitted > 0 {
		return Answer{Err: tooLarge(len(c.Value) + c.omitted)}, false
	}
	return c.Answer, c.changed
}

// prepareInline resets what a call knows of inline elements.
func (c *Call) prepareInline(v *Verb, args [][]byte) {
	c.beginsInline = false
	c.ownsInline = false
	if v.Type != Any {
		c.Type = v.Type
	}
	if v.access == writes && v.Type != Text {
		c.chooseFormat(args)
	}
}

// Writes reports whether the command can change a collection, and OnlyRemoves whether it makes none larger.
func (v *Verb) Writes() bool      { return v.access != reads }
func (v *Verb) OnlyRemoves() bool { return v.access == removes }

// Reach returns how many bytes the string must be able to have. That does not depend on how long it is.
func (v *Verb) Reach(args [][]byte) (size int) {
	switch v.Name {
	case "pfadd":
		return denseSize
	case "bitfield":
		fields, _ := fieldsOf(args) // wrong arguments change nothing
		_, size = writtenBy(fields)
	}
	return size
}

// Tells reports whether the command answers with a single value or number, and looks at few elements. So a condition can ask it.
func (v *Verb) Tells() bool {
	switch v.Name {
	case "hget", "hexists", "hstrlen", "hlen", "llen", "lindex", "sismember", "scard", "zscore", "zrank", "zcard", "zcount", "xlen":
		return true
	}
	return false
}

// EndsFields reports whether the command is one of those on the deadlines of fields, which came later than the others.
func (v *Verb) EndsFields() bool { return ends[v.Name] != nil }

// HeedsGroups reports whether the command removes entries of a stream with regard to its consumer groups. These came later, too.
func (v *Verb) HeedsGroups() bool { return v.Type == Stream && heedGroups[v.Name] != nil }

// always is for commands whose arguments are all right whatever they are.
func always(run func(c *Call, args [][]byte)) parser {
	d := withArguments(run)
	return func([][]byte) (do, error) { return d, nil }
}

// inPairs is for commands that take pairs of arguments.
func inPairs(run func(c *Call, args [][]byte)) parser {
	d := withArguments(run)
	return func(args [][]byte) (do, error) {
		if len(args)%2 != 0 {
			return nil, ErrArguments
		}
		return d, nil
	}
}

// withArguments passes the arguments of the call to run. A parser that returns this allocates nothing per command.
func withArguments(run func(c *Call, args [][]byte)) do {
	return func(c *Call) { run(c, c.args) }
}

// removeEach is for commands that remove the elements that they name. The answer is how many existed.
func removeEach(remove func(c *Call, name []byte) (existed bool)) parser {
	return always(func(c *Call, args [][]byte) {
		c.number(0)
		c.inBulk(len(args), func() {
			for _, name := range args {
				if remove(c, name) {
					c.Number++
				}
			}
		})
	})
}

func lower(b []byte) string { return strings.ToLower(string(b)) }

func parseInteger(b []byte) (int64, error) {
	n, ok := number.ParseInteger(b)
	if !ok {
		return 0, ErrInteger
	}
	return n, nil
}

// parseAtLeast reads an integer. It returns tooSmall if that is less than least.
func parseAtLeast(b []byte, least int64, tooSmall error) (int64, error) {
	n, err := parseInteger(b)
	if err == nil && n < least {
		return 0, tooSmall
	}
	return n, err
}

// parseTwo reads two integers.
func parseTwo(a, b []byte) (first, last int64, err error) {
	first, ok1 := number.ParseInteger(a)
	last, ok2 := number.ParseInteger(b)
	if !ok1 || !ok2 {
		return 0, 0, ErrInteger
	}
	return first, last, nil
}

// parsePopCount reads how many elements a command takes away: one, if it does not say.
func parsePopCount(args [][]byte) (count int64, err error) {
	if len(args) == 0 {
		return 1, nil
	}
	count, ok := number.ParseInteger(args[0])
	if !ok || count < 0 {
		return 0, ErrPositive
	}
	return count, nil
}
