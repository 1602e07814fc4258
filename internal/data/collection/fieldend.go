package collection

import (
	"encoding/binary"
	"slices"
	"sort"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// Fields of a hash can end. Two more pairs in the tree say when: d deadline field, by which the next ones are found, and t hash-of-field
// field -> deadline. A field that has ended is not there for any command. Commands that change the hash remove some of those that have
// ended, so nobody waits for a million of them.

// mostEnded is how many of them a command removes.
const mostEnded = 64

func (h hash) endKey(field []byte) []byte { return h.elementKey('t', field) }

func endingKey(deadline int64, field []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{'d'}, uint64(deadline)), field...)
}

// endingHead is the length of what stands in front of the field in an endingKey.
const endingHead = 1 + 8

// ending returns how many fields have a deadline.
func (h hash) ending() int {
	if !h.counted {
		h.endings, h.counted = endingIn(h.Tree), true
	}
	return h.endings
}

// flagLasting sets the flag of the tree if no field has a deadline. That saves later commands the way to the first leaf.
func (h hash) flagLasting() { h.SetFlag(h.ending() == 0) }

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
func (h hash) ended() int {
	n, _ := h.Rank(endingKey(h.Now+1, nil))
	return n
}

// fields returns how many there are.
func (h hash) fields() int {
	n := h.ending()
	if n == 0 {
		return h.Len()
	}
	return h.Len() - 2*n - h.ended()
}

// livingFields returns how many fields there are, and lets random choose among them.
func (h hash) livingFields() int {
	from := h.ending()
	switch {
	case from == 0:
		return h.Len()
	case h.ended() == 0:
		h.place = func(n int) int { return from + n }
		return h.Len() - 2*from
	}
	ended := h.endedRanks()
	h.place = func(n int) int {
		skipped := sort.Search(len(ended), func(i int) bool { return ended[i]-i > from+n })
		return from + n + skipped
	}
	return max(h.Len()-2*from-len(ended), 0)
}

// endedRanks returns the ranks of the fields that have ended, ascending.
func (h hash) endedRanks() (ranks []int) {
	for key := range h.Range(0, h.ended()) {
		if rank, found := h.Rank(h.fieldKey(key[min(endingHead, len(key)):])); found {
			ranks = append(ranks, rank)
		}
	}
	slices.Sort(ranks)
	return ranks
}

// end returns the deadline of a field, or 0 if it has none.
func (h hash) end(field []byte) int64 {
	if deadline, found := h.Get(h.endKey(field)); found {
		return int64(binary.BigEndian.Uint64(deadline))
	}
	return 0
}

func (h hash) hasEnded(field []byte) bool {
	deadline := h.end(field)
	return deadline != 0 && deadline <= h.Now
}

// field returns the value of a field.
func (h hash) field(field []byte) (value []byte, found bool) {
	if h.inlined() {
		e, found := h.findInline(field)
		if !found {
			return nil, false
		}
		return h.textOf(e.value), true
	}
	value, found = h.Get(h.fieldKey(field))
	if found && h.ending() > 0 && h.hasEnded(field) {
		return nil, false
	}
	return value, found
}

// setField reports whether the field was there before. Its deadline goes, unless it stays the same field.
func (h hash) setField(field, value []byte, same bool) (replaced bool) {
	if h.addsInline() {
		replaced, fits := h.setInlineField(field, value)
		if fits {
			return replaced
		}
		h.expand()
	}
	if h.ending() > 0 {
		_, replaced = h.field(field)
		if !replaced || !same {
			h.setEnd(field, 0)
		}
		h.putElement(h.fieldKey(field), value, smallHash)
		return replaced
	}
	return h.putElement(h.fieldKey(field), value, smallHash)
}

func (h hash) removeField(field []byte) (existed bool) {
	if h.inlined() {
		return h.removeInline(field)
	}
	if h.ending() > 0 {
		_, existed = h.field(field)
		h.setEnd(field, 0)
		h.removeElement(h.fieldKey(field))
		return existed
	}
	return h.removeElement(h.fieldKey(field))
}

// setEnd changes the deadline of a field. 0 removes it.
func (h hash) setEnd(field []byte, deadline int64) {
	if h.bulk == nil { // a bulk leaves the tree as it is until its end
		h.counted = false
	}
	if old := h.end(field); old != 0 {
		h.remove(endingKey(old, field))
		h.remove(h.endKey(field))
	}
	if deadline != 0 {
		h.expand()
		h.SetFlag(false)
		h.put(endingKey(deadline, field), nil)
		h.put(h.endKey(field), binary.BigEndian.AppendUint64(nil, uint64(deadline)))
	}
}

// removeEnded removes some of the fields that have ended.
func (h hash) removeEnded() {
	if h.ending() == 0 {
		return
	}
	var fields [][]byte
	for key := range h.Range(0, min(h.ended(), mostEnded)) {
		fields = append(fields, append([]byte{}, key[endingHead:]...))
	}
	for _, field := range fields {
		h.setEnd(field, 0)
		h.removeElement(h.fieldKey(field))
	}
}

// LastEnd returns when the last field of a hash ends, and the hash with it. It is 0 if some field has no deadline.
// It needs no search if the command has made one.
func (c *Call) LastEnd() (deadline int64) {
	n := c.hash().ending()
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
	if c.hash().ending() == 0 {
		return 0
	}
	if next := c.hash().ended(); next < c.hash().ending() {
		for key := range c.Range(next, next+1) {
			deadline = int64(binary.BigEndian.Uint64(key[1:]))
		}
	}
	return deadline
}

func endVerbs() []verb[hash] {
	rows := []verb[hash]{
		{"hpersist", writes, 3, -1, eachField(func(h hash, field []byte) int64 {
			if h.end(field) == 0 {
				return -1
			}
			h.setEnd(field, 0)
			return 1
		})},
		{"hash|ends", reads, 0, 0, always(listEnds)},
		{"hash|end", writes, 2, -1, parseEnds},
	}
	for _, v := range []struct {
		name     string
		unit     int64 // ms
		absolute bool
	}{{"hexpire", 1000, false}, {"hpexpire", 1, false}, {"hexpireat", 1000, true}, {"hpexpireat", 1, true}} {
		rows = append(rows, verb[hash]{v.name, writes, 4, -1, func(args [][]byte) (do[hash], error) {
			return parseExpireFields(v.name, v.unit, v.absolute, args)
		}})
	}
	for _, v := range []struct {
		name     string
		unit     int64
		absolute bool
	}{{"httl", 1000, false}, {"hpttl", 1, false}, {"hexpiretime", 1000, true}, {"hpexpiretime", 1, true}} {
		rows = append(rows, verb[hash]{v.name, reads, 3, -1, eachField(func(h hash, field []byte) int64 {
			deadline := h.end(field)
			switch {
			case deadline == 0:
				return -1
			case v.absolute && h.Routine:
				return (h.toWall(deadline) + v.unit - 1) / v.unit
			case v.absolute:
				return h.toWall(deadline) / v.unit
			}
			return (deadline - h.Now + v.unit - 1) / v.unit
		})})
	}
	return rows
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
func eachField(of func(h hash, field []byte) int64) parser[hash] {
	return func(args [][]byte) (do[hash], error) {
		fields, err := namedFields(args, errFieldNumber)
		return func(h hash) { h.numberFields(fields, of) }, err
	}
}

// numberFields answers with a number for each field: -2 if it is not there.
func (h hash) numberFields(fields [][]byte, of func(h hash, field []byte) int64) {
	h.values(Numbers, nil)
	for _, field := range fields {
		n := int64(-2)
		if _, found := h.field(field); found {
			n = of(h, field)
		}
		h.add(strconv.AppendInt(nil, n, 10))
	}
}

// MaxFieldEnd is the latest deadline of a field, in ms since the Unix epoch: that of Redis.
const MaxFieldEnd = 1<<46 - 2

func parseExpireFields(name string, unit int64, absolute bool, args [][]byte) (do[hash], error) {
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
	return func(h hash) {
		deadline := time * unit
		if !absolute {
			deadline = min(deadline+h.wallNow(), MaxFieldEnd)
		}
		deadline = h.fromWall(deadline)
		h.numberFields(fields, func(h hash, field []byte) int64 { return h.expireField(field, deadline, condition) })
	}, err
}

// expireField returns 0 if the condition does not hold, 1 if the field has the deadline now, and 2 if it is gone because that is past.
func (h hash) expireField(field []byte, deadline int64, condition string) int64 {
	old := h.end(field)
	switch {
	case condition == "nx" && old != 0, condition == "xx" && old == 0:
		return 0
	case condition == "gt" && (old == 0 || deadline <= old):
		return 0
	case condition == "lt" && old != 0 && deadline >= old:
		return 0
	case deadline <= h.Now:
		h.removeField(field)
		return 2
	}
	h.setEnd(field, deadline)
	return 1
}

// listEnds returns the fields that have a deadline, each behind it. parseEnds is for a command that takes them.
func listEnds(h hash, _ [][]byte) {
	h.values(Pairs, nil)
	for key := range h.Range(h.ended(), h.ending()) {
		h.add(strconv.AppendInt(nil, h.toWall(int64(wordAt(key, 1))), 10), key[endingHead:])
	}
}

func parseEnds(args [][]byte) (do[hash], error) {
	if len(args)%2 != 0 {
		return nil, ErrArguments
	}
	for i := 0; i < len(args); i += 2 {
		if n, ok := number.ParseInteger(args[i]); !ok || n < 1 || n > MaxFieldEnd {
			return nil, ErrInteger
		}
	}
	return func(h hash) {
		h.inBulk(len(args)/2, func() { h.setEnds(args) })
		h.done()
	}, nil
}

// setEnds takes deadlines and fields in turn.
func (h hash) setEnds(args [][]byte) {
	for i := 0; i < len(args); i += 2 {
		deadline, _ := number.ParseInteger(args[i])
		if _, found := h.field(args[i+1]); found {
			h.setEnd(args[i+1], h.fromWall(deadline))
		}
	}
}

func (h hash) shiftFields(by int64) {
	if h.ending() == 0 {
		return
	}
	h.ShortenInnerPages()
	for _, key := range h.keysUnder('d') {
		h.setEnd(key[endingHead:], timeshift.Add(int64(wordAt(key, 1)), by))
	}
}
