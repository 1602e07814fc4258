package collection

import (
	"encoding/binary"
	"slices"
	"sort"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/tree"
)

// Fields of a hash can end. Two more pairs in the tree say when: d deadline field, by which the next ones are found, and t hash-of-field
// field -> deadline. A field that has ended is not there for any command. Commands that change the hash remove some of those that have
// ended, so nobody waits for a million of them.

// mostEnded is how many of them a command removes.
const mostEnded = 64

func (c *Call) endKey(field []byte) []byte { return c.elementKey('t', field) }

func endingKey(deadline int64, field []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{'d'}, uint64(deadline)), field...)
}

// endingHead is the length of what stands in front of the field in an endingKey.
const endingHead = 1 + 8

// ending returns how many fields have a deadline.
func (c *Call) ending() int {
	if !c.counted {
		c.endings, c.counted = endingIn(c.Tree), true
	}
	return c.endings
}

// flagLasting sets the flag of the tree if no field has a deadline. That saves later commands the way to the first leaf.
func (c *Call) flagLasting() { c.SetFlag(c.ending() == 0) }

func endingIn(t *tree.Tree) int {
	if t.Flag() { // see flagLasting
		return 0
	}
	if first := t.First(); len(first) == 0 || first[0] > 'd' {
		return 0 // the deadlines come first
	}
	n, _ := t.Rank([]byte{'d' + 1})
	return n
}

// ended returns how many fields are past theirs, and are still in the tree.
func (c *Call) ended() int {
	n, _ := c.Rank(endingKey(c.Now+1, nil))
	return n
}

// fields returns how many there are.
func (c *Call) fields() int {
	n := c.ending()
	if n == 0 {
		return c.Len()
	}
	return c.Len() - 2*n - c.ended()
}

// livingFields returns how many fields there are, and lets random choose among them.
func (c *Call) livingFields() int {
	from := c.ending()
	switch {
	case from == 0:
		return c.Len()
	case c.ended() == 0:
		c.place = func(n int) int { return from + n }
		return c.Len() - 2*from
	}
	ended := c.endedRanks()
	c.place = func(n int) int {
		skipped := sort.Search(len(ended), func(i int) bool { return ended[i]-i > from+n })
		return from + n + skipped
	}
	return max(c.Len()-2*from-len(ended), 0)
}

// endedRanks returns the ranks of the fields that have ended, ascending.
func (c *Call) endedRanks() (ranks []int) {
	for key := range c.Range(0, c.ended()) {
		if rank, found := c.Rank(c.fieldKey(key[min(endingHead, len(key)):])); found {
			ranks = append(ranks, rank)
		}
	}
	slices.Sort(ranks)
	return ranks
}

// end returns the deadline of a field, or 0 if it has none.
func (c *Call) end(field []byte) int64 {
	if deadline, found := c.Get(c.endKey(field)); found {
		return int64(binary.BigEndian.Uint64(deadline))
	}
	return 0
}

func (c *Call) hasEnded(field []byte) bool {
	deadline := c.end(field)
	return deadline != 0 && deadline <= c.Now
}

// field returns the value of a field.
func (c *Call) field(field []byte) (value []byte, found bool) {
	if c.inlined() {
		e, found := c.findInline(field)
		if !found {
			return nil, false
		}
		return c.textOf(e.value), true
	}
	if value, found = c.Get(c.fieldKey(field)); found && c.ending() > 0 && c.hasEnded(field) {
		return nil, false
	}
	return value, found
}

// setField reports whether the field was there before. Its deadline goes, unless it stays the same field.
func (c *Call) setField(field, value []byte, same bool) (replaced bool) {
	if c.addsInline() {
		replaced, fits := c.setInlineField(field, value)
		if fits {
			return replaced
		}
		c.expand()
	}
	if c.ending() > 0 {
		if _, replaced = c.field(field); !replaced || !same {
			c.setEnd(field, 0)
		}
		c.putElement(c.fieldKey(field), value, smallHash)
		return replaced
	}
	return c.putElement(c.fieldKey(field), value, smallHash)
}

func (c *Call) removeField(field []byte) (existed bool) {
	if c.inlined() {
		return c.removeInline(field)
	}
	if c.ending() > 0 {
		_, existed = c.field(field)
		c.setEnd(field, 0)
		c.removeElement(c.fieldKey(field))
		return existed
	}
	return c.removeElement(c.fieldKey(field))
}

// setEnd changes the deadline of a field. 0 removes it.
func (c *Call) setEnd(field []byte, deadline int64) {
	c.counted = false
	if old := c.end(field); old != 0 {
		c.remove(endingKey(old, field))
		c.remove(c.endKey(field))
	}
	if deadline != 0 {
		c.expand()
		c.SetFlag(false)
		c.put(endingKey(deadline, field), nil)
		c.put(c.endKey(field), binary.BigEndian.AppendUint64(nil, uint64(deadline)))
	}
}

// removeEnded removes some of the fields that have ended.
func (c *Call) removeEnded() {
	if c.ending() == 0 {
		return
	}
	var fields [][]byte
	for key := range c.Range(0, min(c.ended(), mostEnded)) {
		fields = append(fields, append([]byte{}, key[endingHead:]...))
	}
	for _, field := range fields {
		c.setEnd(field, 0)
		c.removeElement(c.fieldKey(field))
	}
}

// LastEnd returns when the last field of a hash ends, and the hash with it. It is 0 if some field has no deadline.
func LastEnd(t *tree.Tree) (deadline int64) { return (&Call{Tree: t}).LastEnd() }

// LastEnd is the function of that name. It needs no search if the command has made one.
func (c *Call) LastEnd() (deadline int64) {
	n := c.ending()
	if n == 0 || c.Len() != 3*n {
		return 0
	}
	for key := range c.Range(n-1, n) {
		deadline = int64(binary.BigEndian.Uint64(key[1:]))
	}
	return deadline
}

// NextEnd returns when the next field of a hash ends, or 0 if none does.
func (c *Call) NextEnd() (deadline int64) {
	if c.ending() == 0 {
		return 0
	}
	if next := c.ended(); next < c.ending() {
		for key := range c.Range(next, next+1) {
			deadline = int64(binary.BigEndian.Uint64(key[1:]))
		}
	}
	return deadline
}

func endVerbs() []Verb {
	list := []Verb{
		{"hpersist", Hash, writes, 3, -1, eachField(func(c *Call, field []byte) int64 {
			if c.end(field) == 0 {
				return -1
			}
			c.setEnd(field, 0)
			return 1
		})},
		{"hash|ends", Hash, reads, 0, 0, always(listEnds)},
		{"hash|end", Hash, writes, 2, -1, parseEnds},
	}
	for _, v := range []struct {
		name     string
		unit     int64 // ms
		absolute bool
	}{{"hexpire", 1000, false}, {"hpexpire", 1, false}, {"hexpireat", 1000, true}, {"hpexpireat", 1, true}} {
		list = append(list, Verb{v.name, Hash, writes, 4, -1, func(args [][]byte) (do, error) {
			return parseExpireFields(v.name, v.unit, v.absolute, args)
		}})
	}
	for _, v := range []struct {
		name     string
		unit     int64
		absolute bool
	}{{"httl", 1000, false}, {"hpttl", 1, false}, {"hexpiretime", 1000, true}, {"hpexpiretime", 1, true}} {
		list = append(list, Verb{v.name, Hash, reads, 3, -1, eachField(func(c *Call, field []byte) int64 {
			deadline := c.end(field)
			switch {
			case deadline == 0:
				return -1
			case v.absolute && c.Routine:
				return (c.toWall(deadline) + v.unit - 1) / v.unit
			case v.absolute:
				return c.toWall(deadline) / v.unit
			}
			return (deadline - c.Now + v.unit - 1) / v.unit
		})})
	}
	return list
}

const (
	errNoFields     = refusal("Mandatory argument FIELDS is missing or not at the right position")
	errFieldNumber  = refusal("Number of fields must be a positive integer")
	errFieldCount   = refusal("Parameter `numFields` should be greater than 0") // of HEXPIRE and its relatives
	errFieldsDiffer = refusal("The `numfields` parameter must match the number of arguments")
	errNegativeTime = refusal("invalid expire time, must be >= 0")
)

// namedFields reads FIELDS, their number, and the fields. wrong is the error of a number that is none.
func namedFields(args [][]byte, wrong error) ([][]byte, error) {
	if len(args) < 2 || lower(args[0]) != "fields" {
		return nil, errNoFields
	}
	n, ok := number.ParseInteger(args[1])
	switch {
	case !ok || n < 1:
		return nil, wrong
	case n != int64(len(args)-2):
		return nil, errFieldsDiffer
	}
	return args[2:], nil
}

// eachField is for commands that take nothing but fields, see numberFields.
func eachField(of func(c *Call, field []byte) int64) parser {
	return func(args [][]byte) (do, error) {
		fields, err := namedFields(args, errFieldNumber)
		return func(c *Call) { c.numberFields(fields, of) }, err
	}
}

// numberFields answers with a number for each field: -2 if it is not there.
func (c *Call) numberFields(fields [][]byte, of func(c *Call, field []byte) int64) {
	c.values(Numbers, nil)
	for _, field := range fields {
		n := int64(-2)
		if _, found := c.field(field); found {
			n = of(c, field)
		}
		c.add(strconv.AppendInt(nil, n, 10))
	}
}

// MaxFieldEnd is the latest deadline of a field, in ms since the Unix epoch: that of Redis.
const MaxFieldEnd = 1<<46 - 2

func parseExpireFields(name string, unit int64, absolute bool, args [][]byte) (do, error) {
	time, err := parseAtLeast(args[0], 0, errNegativeTime)
	switch {
	case err != nil:
		return nil, err
	case time > MaxFieldEnd/unit:
		return nil, refusalf("invalid expire time in '%s' command", name)
	}
	condition := lower(args[1])
	rest := args[1:]
	switch condition {
	case "nx", "xx", "gt", "lt":
		rest = rest[1:]
	default:
		condition = ""
	}
	fields, err := namedFields(rest, errFieldCount)
	return func(c *Call) {
		deadline := time * unit
		if !absolute {
			deadline = min(deadline+c.wallNow(), MaxFieldEnd)
		}
		deadline = c.fromWall(deadline)
		c.numberFields(fields, func(c *Call, field []byte) int64 { return c.expireField(field, deadline, condition) })
	}, err
}

// expireField returns 0 if the condition does not hold, 1 if the field has the deadline now, and 2 if it is gone because that is past.
func (c *Call) expireField(field []byte, deadline int64, condition string) int64 {
	old := c.end(field)
	switch {
	case condition == "nx" && old != 0, condition == "xx" && old == 0:
		return 0
	case condition == "gt" && (old == 0 || deadline <= old):
		return 0
	case condition == "lt" && old != 0 && deadline >= old:
		return 0
	case deadline <= c.Now:
		c.removeField(field)
		return 2
	}
	c.setEnd(field, deadline)
	return 1
}

// listEnds returns the fields that have a deadline, each behind it. parseEnds is for a command that takes them.
func listEnds(c *Call, _ [][]byte) {
	c.values(Pairs, nil)
	for key := range c.Range(c.ended(), c.ending()) {
		c.add(strconv.AppendInt(nil, c.toWall(int64(wordAt(key, 1))), 10), key[endingHead:])
	}
}

func parseEnds(args [][]byte) (do, error) {
	if len(args)%2 != 0 {
		return nil, ErrArguments
	}
	for i := 0; i < len(args); i += 2 {
		if n, ok := number.ParseInteger(args[i]); !ok || n < 1 || n > MaxFieldEnd {
			return nil, ErrInteger
		}
	}
	return func(c *Call) {
		for i := 0; i < len(args); i += 2 {
			deadline, _ := number.ParseInteger(args[i])
			if _, found := c.field(args[i+1]); found {
				c.setEnd(args[i+1], c.fromWall(deadline))
			}
		}
		c.done()
	}, nil
}

func (c *Call) shiftFields(by int64) {
	if c.ending() == 0 {
		return
	}
	c.ShortenInnerPages()
	for _, key := range c.keysUnder('d') {
		c.setEnd(key[endingHead:], timeshift.Add(int64(wordAt(key, 1)), by))
	}
}
