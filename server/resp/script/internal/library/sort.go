package library

import (
	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// sorter is a quicksort around the median of three. It makes the comparisons and swaps that Lua 5.1 makes, because they decide the order
// of items that compare as equal.
type sorter struct {
	c     lua.Call
	list  *lua.Table
	order lua.Value // nil: the operator <
}

func tableSort(c lua.Call) int {
	s := sorter{c: c, list: c.Table(1)}
	if c.Has(2) {
		s.order = c.Function(2)
	}
	s.sort(1, s.list.Len())
	return 0
}

func (s *sorter) less(a, b lua.Value) bool {
	if s.order.IsNil() {
		s.c.Work(1)
		return s.c.Less(a, b)
	}
	return s.c.Invoke(s.order, a, b).IsTrue()
}

func (s *sorter) swap(i, k int) {
	item := s.list.Item(i)
	s.list.SetItem(i, s.list.Item(k))
	s.list.SetItem(k, item)
}

// sortPair sorts two items, and reports whether it has swapped them.
func (s *sorter) sortPair(low, high int) bool {
	reversed := s.less(s.list.Item(high), s.list.Item(low))
	if reversed {
		s.swap(low, high)
	}
	return reversed
}

// sort recurses only into the smaller part, so its depth is logarithmic.
func (s *sorter) sort(low, high int) {
	for low < high {
		s.sortPair(low, high)
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		swapped := s.sortPair(low, middle)
		if !swapped {
			s.sortPair(middle, high)
		}
		if high-low == 2 {
			return
		}
		split := s.partition(low, middle, high)
		if split-low < high-split {
			s.sort(low, split-1)
			low = split + 1
		} else {
			s.sort(split+1, high)
			high = split - 1
		}
	}
}

// partition moves the item in the middle to its final position, and returns that.
func (s *sorter) partition(low, middle, high int) int {
	const invalidOrder = "invalid order function for sorting"
	pivot := s.list.Item(middle)
	s.c.Push(pivot) // its memory counts, even if the order function removes it
	s.swap(middle, high-1)
	up := low
	down := high - 1
	for {
		for up++; s.less(s.list.Item(up), pivot); up++ {
			if up > high {
				s.c.Fail(invalidOrder)
			}
		}
		for down--; s.less(pivot, s.list.Item(down)); down-- {
			if down < low {
				s.c.Fail(invalidOrder)
			}
		}
		if down < up {
			break
		}
		s.swap(up, down)
	}
	s.c.Pop(1)
	s.swap(high-1, up)
	return up
}
