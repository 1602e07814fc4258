package collection

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// Elements are pairs whose keys begin with a letter, and a hash of 32 bits.
const elementHead = 1 + 4

func (c *Call) elementKey(letter byte, name []byte) []byte {
	key := c.Scratch(elementHead + len(name))
	key = binary.BigEndian.AppendUint32(append(key, letter), uint32(xxhash.Sum64(name)>>32))
	return longcopy.Append(key, name)
}

// parsePage reads a cursor and a number of elements. Cursors are hashes; the end of the collection comes after the last.
func parsePage[T dataType](letter byte, whole func(t T) bool, add func(t T, name, value []byte)) parser[T] {
	return func(args [][]byte) (do[T], error) {
		from, err := strconv.ParseUint(string(args[0]), 10, 64)
		count, ok := number.ParseInteger(args[1])
		if err != nil || !ok || count < 1 {
			return nil, ErrInteger
		}
		return func(t T) {
			c := callOf(t)
			if from != 0 || !c.LikeRedis || !whole(t) || slices.ContainsFunc(c.List, isLong) {
				c.readExpanded(func() {
					c.page(from, int(min(count, maxPage)), letter, func(name, value []byte) { add(t, name, value) })
				})
			}
		}, nil
	}
}

// maxPage is how many elements a page has, at most, but for those of one hash, which come together.
const maxPage = 10_000

func (c *Call) page(from uint64, count int, letter byte, add func(name, value []byte)) {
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
		add(key[elementHead:], value)
	}
}

func (c *Call) memberKey(member []byte) []byte { return c.elementKey('m', member) }
