package collection

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
)

func listVerbs() []Verb {
	return []Verb{
		{"rpush", List, writes, 1, -1, always(func(c *Call, args [][]byte) { c.push(args, false) })},
		{"lpush", List, writes, 1, -1, always(func(c *Call, args [][]byte) { c.push(args, true) })},
		{"rpushx", List, writes, 1, -1, always(func(c *Call, args [][]byte) { c.pushMore(args, false) })},
		{"lpushx", List, writes, 1, -1, always(func(c *Call, args [][]byte) { c.pushMore(args, true) })},
		{"rpop", List, removes, 0, 1, parsePop(false)},
		{"lpop", List, removes, 0, 1, parsePop(true)},
		{"llen", List, reads, 0, 0, always(func(c *Call, _ [][]byte) { c.number(c.Len()) })},
		{"lindex", List, reads, 1, 1, parseIndex},
		{"lrange", List, reads, 2, 2, parseListRange},
		{"lset", List, writes, 2, 2, parseSetElement},
		{"linsert", List, writes, 3, 3, parseInsert},
		{"lrem", List, removes, 2, 2, parseRemoveElements},
		{"ltrim", List, removes, 2, 2, parseTrim},
		{"lpos", List, reads, 1, -1, parseFindElement},
	}
}

// middle is the position where lists begin.
const middle = 1 << 63

// positionKey returns the key of a pushed element. An inserted element can have a longer or a shorter key, see keyBetween.
func (c *Call) positionKey(position uint64) []byte {
	return binary.BigEndian.AppendUint64(append(c.Scratch(1+8), 'e'), position)
}

func (c *Call) push(args [][]byte, left bool) {
	for len(args) > 0 && c.addsInline() {
		fits := c.pushInline(args[0], left)
		if fits {
			args = args[1:]
		} else {
			c.expand()
		}
	}
	if len(args) > 0 {
		c.pushPairs(args, left)
	}
	c.number(c.Len())
}

func (c *Call) pushPairs(args [][]byte, left bool) {
	next, end, step := uint64(middle), c.Len()-1, uint64(1)
	if left {
		end, step = 0, ^uint64(0)
	}
	if c.Len() > 0 {
		key, _ := c.at(end)
		var position [8]byte // a shorter key is filled with zeros
		copy(position[:], key[1:])
		next = binary.BigEndian.Uint64(position[:]) + step
	}
	c.inBulk(len(args), func() {
		for _, element := range args {
			c.put(c.positionKey(next), element)
			next += step
		}
	})
}

// pushMore does nothing if there is no list.
func (c *Call) pushMore(args [][]byte, left bool) {
	c.number(0)
	if c.Len() > 0 {
		c.push(args, left)
	}
}

func parsePop(left bool) parser {
	return func(args [][]byte) (do, error) {
		count, err := parsePopCount(args)
		return func(c *Call) {
			count := int(min(count, int64(c.Len())))
			from := c.Len() - count
			if left {
				from = 0
			}
			c.Answer = Answer{Shape: Popped, Found: c.Len() > 0, List: c.roomFor(max(count, 1))}
			c.addValues(from, from+count, !left)
			if left {
				c.keepValues(count, c.Len())
			} else {
				c.keepValues(0, from)
			}
			if len(args) == 0 {
				c.single()
			}
		}, err
	}
}

// listValues returns the elements from rank from up to rank to.
func (c *Call) listValues(from, to int, backward bool) iter.Seq[[]byte] {
	return func(yield func(element []byte) bool) {
		if c.inlined() {
			c.eachInlineValue(from, to, backward, yield)
		} else {
			c.Values(from, to, backward)(yield)
		}
	}
}

// keepValues removes all elements but those from rank from up to rank to.
func (c *Call) keepValues(from, to int) {
	switch {
	case !c.inlined():
		c.cut(to, c.Len())
		c.cut(0, from)
	case to-from < c.Len():
		c.keepInline(from, to)
	}
}

func (c *Call) addValues(from, to int, backward bool) {
	for element := range c.listValues(from, to, backward) {
		c.add(element)
	}
}

// rank returns which element a position means, -1 if there is none. Negative positions count from the end.
func (c *Call) rank(position int64) int {
	if position < 0 {
		position += int64(c.Len())
	}
	if position < 0 || position >= int64(c.Len()) {
		return -1
	}
	return int(position)
}

func parseIndex(args [][]byte) (do, error) {
	position, err := parseInteger(args[0])
	return func(c *Call) {
		c.value(nil, false)
		if rank := c.rank(position); rank >= 0 {
			for element := range c.listValues(rank, rank+1, false) {
				c.value(element, true)
			}
		}
	}, err
}

func parseSetElement(args [][]byte) (do, error) {
	position, err := parseInteger(args[0])
	return func(c *Call) {
		rank := c.rank(position)
		switch {
		case c.Len() == 0:
			c.fail(ErrNoSuchKey)
		case rank < 0:
			c.fail(ErrOutOfRange)
		default:
			c.setValue(rank, args[1])
			c.done()
		}
	}, err
}

func (c *Call) setValue(rank int, element []byte) {
	if c.inlined() {
		fits := c.setInlineValue(rank, element)
		if fits {
			return
		}
		c.expand()
	}
	key, _ := c.at(rank)
	c.put(key, element)
}

func parseListRange(args [][]byte) (do, error) {
	first, last, err := parseTwo(args[0], args[1])
	return func(c *Call) {
		from, to := between(first, last, c.Len())
		c.values(Values, c.roomFor(to-from))
		c.addValues(from, to, false)
	}, err
}

func parseTrim(args [][]byte) (do, error) {
	first, last, err := parseTwo(args[0], args[1])
	return func(c *Call) {
		from, to := between(first, last, c.Len())
		c.keepValues(from, to)
		c.done()
	}, err
}

func parseInsert(args [][]byte) (do, error) {
	where := lower(args[0])
	if where != "before" && where != "after" {
		return nil, ErrSyntax
	}
	return func(c *Call) {
		if c.Len() == 0 {
			c.number(0)
			return
		}
		rank := c.find(args[1])
		if rank < 0 {
			c.number(-1)
			return
		}
		if where == "after" {
			rank++
		}
		switch rank {
		case 0:
			c.push(args[2:], true)
		case c.Len():
			c.push(args[2:], false)
		default:
			c.expand() // an inline list has no position between two others
			before, _ := c.at(rank - 1)
			after, _ := c.at(rank)
			c.put(keyBetween(before, after), args[2])
			c.number(c.Len())
		}
	}, nil
}

func (c *Call) find(element []byte) (rank int) {
	for e := range c.listValues(0, c.Len(), false) {
		if bytes.Equal(e, element) {
			return rank
		}
		rank++
	}
	return -1
}

// keyBetween returns a key between two others, the first of which is less.
func keyBetween(before, after []byte) (key []byte) {
	for i := 0; ; i++ {
		low, high := 0, 256
		if i < len(before) {
			low = int(before[i])
		}
		if i < len(after) {
			high = int(after[i])
		}
		if high-low > 1 {
			return append(key, byte((low+high)/2))
		}
		key = append(key, byte(low))
		if high > low {
			after = nil // whatever follows is less
		}
	}
}

func parseRemoveElements(args [][]byte) (do, error) {
	count, err := parseInteger(args[0])
	return func(c *Call) {
		pairs, most := c.Range, uint64(count)
		switch {
		case count < 0:
			pairs, most = c.Backward, -uint64(count)
		case count == 0:
			most = math.MaxUint64
		}
		if c.inlined() {
			c.number(c.removeInlineValues(args[1], most, count < 0))
			return
		}
		var keys [][]byte
		for key, element := range pairs(0, c.Len()) {
			if uint64(len(keys)) == most {
				break
			}
			if bytes.Equal(element, args[1]) {
				keys = append(keys, key)
			}
		}
		for _, key := range keys {
			c.remove(key)
		}
		c.number(len(keys))
	}, err
}

// search is what LPOS looks for.
type search struct {
	element []byte
	rank    int64 // of the first match that counts; negative ones count from the end
	count   int64 // of matches; 0 is all, -1 a single one
	look    int64 // at how many elements; 0 is all
}

var (
	errRankZero      = errors.New("RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
	errCountNegative = errors.New("COUNT can't be negative")
	errLookNegative  = errors.New("MAXLEN can't be negative")
)

func parseFindElement(args [][]byte) (do, error) {
	s := search{element: args[0], rank: 1, count: -1}
	for args = args[1:]; len(args) > 0; args = args[2:] {
		if len(args) == 1 {
			return nil, ErrSyntax
		}
		n, ok := number.ParseInteger(args[1])
		option := lower(args[0])
		switch {
		case option != "rank" && option != "count" && option != "maxlen":
			return nil, ErrSyntax
		case !ok && option == "rank":
			return nil, ErrInteger
		case option == "rank" && n == 0:
			return nil, errRankZero
		case n == math.MinInt64:
			return nil, ErrTooMany
		case option == "count" && (!ok || n < 0):
			return nil, errCountNegative
		case option == "maxlen" && (!ok || n < 0):
			return nil, errLookNegative
		}
		*map[string]*int64{"rank": &s.rank, "count": &s.count, "maxlen": &s.look}[option] = n
	}
	return func(c *Call) { c.positions(s) }, nil
}

func (c *Call) positions(s search) {
	at, step, rank := 0, 1, s.rank
	if rank < 0 {
		at, step, rank = c.Len()-1, -1, -rank
	}
	looked, found := int64(0), []int{}
	for element := range c.listValues(0, c.Len(), step < 0) {
		if s.look > 0 && looked == s.look || s.count > 0 && int64(len(found)) == s.count || s.count < 0 && len(found) == 1 {
			break
		}
		if bytes.Equal(element, s.element) {
			if rank--; rank < 1 {
				found = append(found, at)
			}
		}
		looked++
		at += step
	}
	if s.count < 0 {
		c.Answer = Answer{Shape: Place, Found: len(found) > 0}
		if c.Found {
			c.Number = int64(found[0])
		}
		return
	}
	c.Answer = Answer{Shape: Numbers}
	for _, n := range found {
		c.add(strconv.AppendInt(nil, int64(n), 10))
	}
}
