package collection

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/tree"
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
	return map[Type]string{Hash: "hash", Set: "set", Sorted: "zset", List: "list", Stream: "stream", Queue: "queue", Text: "string"}[t]
}

// Shape says which part of an answer means something, and how it is shown.
type Shape uint8

// The shapes. Elements of List that are nil stand for nothing.
const (
	Number  Shape = iota // Number
	Place                // Number, if Found
	Value                // Value, if Found
	Score                // Value, if Found: a number
	Done                 // nothing: it is done
	Values               // List
	Popped               // List, if Found
	Members              // List, of a set
	Flags                // List: those that are not nil are there
	Scores               // List of numbers
	Numbers              // List of integers, or nothing
	Dict                 // List: fields and values in turn
	Pairs                // List: fields and values in turn, in an order
	Scored               // List: members and their scores in turn, in an order
	One                  // List: a member and its score, or nothing
	Ranked               // Number, a rank, and List, its score, if Found
	Page                 // List, and Number: where to go on, 0 at the end
	Nested               // Value, if Found: lists in lists, see NextPart
)

// Call is a command that is being done.
type Call struct {
	*tree.Tree
	Type Type   // of the collection, for commands on any
	Key  []byte // of the collection, for errors
	Seed uint64 // for random choices
	Now  int64  // ms since the Unix epoch
	// Token is greater than those of all earlier changes of the collection.
	Token uint64
	Most  int // elements that a read may answer with; 0: any number
	// Uncorrected commands do what they did before feature level 37, as old logs and old replicas need it.
	Uncorrected bool
	Answer

	// For commands on a string, instead of Tree.
	Text   []byte // what it is, and is to be
	Exists bool
	// Draft returns memory for a new string of size bytes. It begins with Text, which may be changed there from a position on. Without
	// it, somebody only asks whether the command would change anything.
	Draft func(from, size int) []byte

	changed bool
	counted bool            // endings is known
	later   []tree.Change   // of queues, see queuepairs.go
	endings int             // see ending
	omitted int             // bytes that the answer lacks, see bounded
	place   func(n int) int // of the n-th pair among which random chooses; nil: they are the first ones
}

// Answer is what a command answers.
type Answer struct {
	Shape  Shape
	Number int64
	Found  bool
	Value  []byte
	List   [][]byte
	Err    error // then nothing has changed
}

// Verb is a command.
type Verb struct {
	Name   string // in lower case
	Type   Type
	access access
	least  int // arguments, without the key
	most   int // -1: any number
	// parse returns what does the command, or why its arguments make none.
	parse func(args [][]byte) (do, error)
}

// access is what a command does to a collection.
type access uint8

const (
	reads access = iota
	writes
	removes // only that, so it needs no memory
)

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

var verbs = table(hashVerbs(), setVerbs(), sortedVerbs(), listVerbs(), streamVerbs(), textVerbs(), endVerbs(), anyVerbs(), queueVerbs())

// ends are the commands on the deadlines of fields.
var ends = table(endVerbs())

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

func (v *Verb) ready(args [][]byte) (do, error) {
	if len(args) < v.least || v.most >= 0 && len(args) > v.most {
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
	if v.Type == Hash && v.Writes() {
		c.removeEnded()
	}
	run(c)
	c.save()
	if c.Most > 0 && len(c.List) > c.Most {
		return Answer{Err: ErrLongAnswer}, false
	}
	if c.omitted > 0 {
		return Answer{Err: tooLarge(len(c.Value) + c.omitted)}, false
	}
	return c.Answer, c.changed
}

func lower(b []byte) string { return strings.ToLower(string(b)) }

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
		for _, f := range fields {
			if f.name != "get" {
				size = max(size, f.end())
			}
		}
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

// always is for commands whose arguments are all right whatever they are.
func always(run func(c *Call, args [][]byte)) func(args [][]byte) (do, error) {
	return func(args [][]byte) (do, error) { return func(c *Call) { run(c, args) }, nil }
}

// inPairs is for commands that take pairs of arguments.
func inPairs(run func(c *Call, args [][]byte)) func(args [][]byte) (do, error) {
	return func(args [][]byte) (do, error) {
		if len(args)%2 != 0 {
			return nil, ErrArguments
		}
		return func(c *Call) { run(c, args) }, nil
	}
}

// removeEach is for commands that remove the elements that they name. The answer is how many existed.
func removeEach(remove func(c *Call, name []byte) (existed bool)) func(args [][]byte) (do, error) {
	return always(func(c *Call, args [][]byte) {
		c.number(0)
		for _, name := range args {
			if remove(c, name) {
				c.Number++
			}
		}
	})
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

func (c *Call) put(key, value []byte) (old []byte, replaced bool) {
	c.changed = true
	return c.Put(key, value)
}

func (c *Call) remove(key []byte) (old []byte, existed bool) {
	old, existed = c.Delete(key)
	c.changed = c.changed || existed
	return old, existed
}

func (c *Call) number(n int) { c.Answer = Answer{Number: int64(n)} }

func (c *Call) flag(yes bool) {
	c.number(0)
	if yes {
		c.number(1)
	}
}

func (c *Call) value(v []byte, found bool) { c.Answer = Answer{Shape: Value, Value: v, Found: found} }

func (c *Call) values(shape Shape, list [][]byte) { c.Answer = Answer{Shape: shape, List: list} }

// roomFor returns an empty list with room for n elements, or for the first of many.
func roomFor(n int) [][]byte { return slices.Grow([][]byte(nil), max(0, min(n, 64))) }

func (c *Call) fail(err error) { c.Answer = Answer{Err: err} }

// add adds elements to the answer. Of one that is too long, only so many are kept as show that.
func (c *Call) add(elements ...[]byte) {
	if c.Most == 0 || len(c.List) <= c.Most {
		c.List = append(c.List, elements...)
	}
}

// Elements are pairs whose keys begin with a letter, and a hash of 32 bits.
const elementHead = 1 + 4

func elementKey(letter byte, name []byte) []byte {
	key := make([]byte, 0, elementHead+len(name))
	key = binary.BigEndian.AppendUint32(append(key, letter), uint32(xxhash.Sum64(name)>>32))
	return append(key, name...)
}

// parsePage reads a cursor and a number of elements. Cursors are hashes; the end of the collection comes after the last.
func parsePage(args [][]byte, letter byte, add func(c *Call, name, value []byte)) (do, error) {
	from, err := strconv.ParseUint(string(args[0]), 10, 64)
	count, ok := number.ParseInteger(args[1])
	if err != nil || !ok || count < 1 {
		return nil, ErrInteger
	}
	return func(c *Call) { c.page(from, int(min(count, maxPage)), letter, add) }, nil
}

// maxPage is how many elements a page has, at most, but for those of one hash, which come together.
const maxPage = 10_000

func (c *Call) page(from uint64, count int, letter byte, add func(c *Call, name, value []byte)) {
	c.Answer = Answer{Shape: Page}
	if from >= 1<<32 {
		return
	}
	rank, _ := c.Rank(binary.BigEndian.AppendUint32([]byte{letter}, uint32(from)))
	n, last := 0, uint32(0)
	for key, value := range c.Range(rank, c.Len()) {
		if key[0] != letter {
			return
		}
		hash := binary.BigEndian.Uint32(key[1:])
		if n >= count && hash != last {
			c.Answer.Number = int64(hash)
			return
		}
		n, last = n+1, hash
		add(c, key[elementHead:], value)
	}
}

// maxRandom is how many elements a command returns, at most, that may return one several times.
const maxRandom = 1 << 16
