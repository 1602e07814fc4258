package collection

import (
	"errors"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
)

func (c *Call) fieldKey(field []byte) []byte { return c.elementKey('f', field) }

func hashVerbs() []Verb {
	return []Verb{
		{"hset", Hash, writes, 2, -1, inPairs(func(c *Call, args [][]byte) { c.number(setFields(c, args)) })},
		{"hmset", Hash, writes, 2, -1, inPairs(func(c *Call, args [][]byte) { setFields(c, args); c.done() })},
		{"hsetnx", Hash, writes, 2, 2, always(setMissingField)},
		{"hget", Hash, reads, 1, 1, always(func(c *Call, args [][]byte) { c.value(c.field(args[0])) })},
		{"hmget", Hash, reads, 1, -1, always(getFields)},
		{"hexists", Hash, reads, 1, 1, always(func(c *Call, args [][]byte) { _, found := c.field(args[0]); c.flag(found) })},
		{"hstrlen", Hash, reads, 1, 1, always(func(c *Call, args [][]byte) { v, _ := c.field(args[0]); c.number(len(v)) })},
		{"hlen", Hash, reads, 0, 0, always(func(c *Call, _ [][]byte) { c.number(c.fields()) })},
		{"hdel", Hash, removes, 1, -1, removeEach((*Call).removeField)},
		{"hgetall", Hash, reads, 0, 0, always(func(c *Call, _ [][]byte) { allFields(c, Dict, true, true) })},
		{"hkeys", Hash, reads, 0, 0, always(func(c *Call, _ [][]byte) { allFields(c, Values, true, false) })},
		{"hvals", Hash, reads, 0, 0, always(func(c *Call, _ [][]byte) { allFields(c, Values, false, true) })},
		{"hincrby", Hash, writes, 2, 2, parseAddToField},
		{"hincrbyfloat", Hash, writes, 2, 2, parseAddFloatToField},
		{"hrandfield", Hash, reads, 0, 2, parseRandom("withvalues", Pairs, (*Call).livingFields, present)},
		{"hscan", Hash, reads, 2, 2, parsePage('f', wholeHash, func(c *Call, field, value []byte) {
			if c.ending() == 0 || !c.hasEnded(field) {
				c.add(field, value)
			}
		})},
	}
}

// setFields returns how many fields are new.
func setFields(c *Call, args [][]byte) (added int) {
	c.addInBulk(len(args)/2, smallHash, func() {
		for i := 0; i < len(args); i += 2 {
			if !c.setField(args[i], args[i+1], false) {
				added++
			}
		}
	})
	return added
}

func setMissingField(c *Call, args [][]byte) {
	_, found := c.field(args[0])
	if !found {
		c.setField(args[0], args[1], false)
	}
	c.flag(!found)
}

func getFields(c *Call, args [][]byte) {
	list := make([][]byte, len(args))
	for i, field := range args {
		if value, found := c.field(field); found {
			list[i] = present(value)
		}
	}
	c.values(Values, list)
}

// present returns an empty value that is not nil.
func present(value []byte) []byte {
	if value == nil {
		return []byte{}
	}
	return value
}

func parseAddToField(args [][]byte) (do, error) {
	delta, err := parseInteger(args[1])
	return func(c *Call) {
		n := int64(0)
		if value, found := c.field(args[0]); found {
			var ok bool
			if n, ok = number.ParseInteger(value); !ok {
				c.fail(ErrHashInteger)
				return
			}
		}
		if sum := n + delta; (sum > n) == (delta > 0) || delta == 0 {
			c.setField(args[0], strconv.AppendInt(nil, sum, 10), true)
			c.Answer = Answer{Number: sum}
			return
		}
		c.fail(ErrOverflow)
	}, err
}

var errInfinite = errors.New("value is NaN or Infinity")

func parseAddFloatToField(args [][]byte) (do, error) {
	delta, ok := number.ParseFloat(args[1])
	switch {
	case !ok:
		return nil, ErrFloat
	case delta.IsInf():
		return nil, errInfinite
	}
	return func(c *Call) {
		value, found := c.field(args[0])
		if !found {
			value = []byte("0")
		}
		parse := number.ParseSum
		if c.Uncorrected {
			parse = number.ParseFloat
		}
		n, ok := parse(value)
		if !ok {
			c.fail(ErrHashFloat)
			return
		}
		sum, finite := number.AddFloats(n, delta)
		if !finite {
			c.fail(ErrNaN)
			return
		}
		c.setField(args[0], []byte(sum), true)
		c.value([]byte(sum), true)
	}, nil
}

func (c *Call) hasFieldOf(key []byte) bool {
	_, found := c.Get(c.fieldKey(nameIn(key)))
	return found
}

// setInlineField changes nothing unless the field fits.
func (c *Call) setInlineField(field, value []byte) (replaced, fits bool) {
	if isLong(field) || isLong(value) {
		return false, false
	}
	old, found := c.findInline(field)
	cells := appendTextCell(appendTextCell(make([]byte, 0, 2*maxCell), field), value)
	switch {
	case len(c.Inline())-(old.to-old.from)+len(cells) > maxInlineHashBytes:
		return false, false
	case found:
		c.splice(old.from, old.to, cells, 0)
	case c.Len() < smallHash:
		c.splice(old.from, old.to, cells, 1)
	default:
		return false, false
	}
	return found, true
}

func wholeHash(c *Call) bool {
	if c.keepsOrder() {
		allFields(c, Page, true, true)
	}
	return c.keepsOrder()
}
