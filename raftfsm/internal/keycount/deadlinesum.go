package keycount

import "math/bits"

// deadlineSum adds up deadlines in 128 bits. With 64, five million keys would overflow it.
type deadlineSum struct{ high, low uint64 }

// add takes a negative number to remove a deadline.
func (s *deadlineSum) add(deadline int64) {
	var carry uint64
	s.low, carry = bits.Add64(s.low, uint64(deadline), 0)
	s.high += uint64(deadline>>63) + carry
}

func (s deadlineSum) minus(other deadlineSum) deadlineSum {
	low, borrow := bits.Sub64(s.low, other.low, 0)
	return deadlineSum{high: s.high - other.high - borrow, low: low}
}

// mean returns 0 if there are no deadlines.
func (s deadlineSum) mean(count int64) int64 {
	if s.high >= uint64(count) {
		return 0
	}
	mean, _ := bits.Div64(s.high, s.low, uint64(count))
	return int64(mean)
}
