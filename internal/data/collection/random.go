package collection

import "iter"

// Commands that choose elements by chance. The seed comes with the operation, so all replicas choose the same ones.

// MaxRandom is how many elements a command returns, at most, that may return one several times.
const MaxRandom = 1 << 16

// parseRandom is for HRANDFIELD and its relatives: without a count they return a value, else a list, also with what the option
// asks for. Their elements are the first pairs, so many as each says.
func parseRandom[T dataType](option string, with Shape, most func(t T) int, value func([]byte) []byte) parser[T] {
	return func(args [][]byte) (do[T], error) {
		if len(args) == 0 {
			return func(t T) {
				c := callOf(t)
				c.value(nil, false)
				for name := range c.random(1, most(t)) {
					c.value(name, true)
				}
			}, nil
		}
		count, err := parseAtLeast(args[0], -MaxRandom, ErrTooMany)
		switch {
		case err != nil:
			return nil, err
		case len(args) == 2 && lower(args[1]) != option:
			return nil, ErrSyntax
		}
		return func(t T) {
			c := callOf(t)
			c.values(Values, nil)
			if len(args) == 2 {
				c.Shape = with
			}
			for name, v := range c.random(count, most(t)) {
				c.add(name)
				if len(args) == 2 {
					c.add(value(v))
				}
			}
		}, nil
	}
}

// random returns the names and values of some of the first most pairs: with a positive count that many different ones, or all; with a
// negative one so many, and some may be the same.
func (c *Call) random(count int64, most int) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		if most == 0 || count == 0 {
			return
		}
		ranks := choose(c.Seed, count, most)
		if c.inlined() {
			c.inlineAtRanks(ranks, yield)
			return
		}
		if c.bulky(len(ranks)) && c.place == nil && count > 0 && len(ranks) > most/16 { // one pass is faster than a search for each
			c.atRanks(ranks, most, yield)
			return
		}
		for _, rank := range ranks {
			if c.place != nil {
				rank = c.place(rank)
			}
			for key, value := range c.Range(rank, rank+1) {
				if !yield(key[elementHead:], value) {
					return
				}
			}
		}
	}
}

func choose(seed uint64, count int64, most int) []int {
	r := random(seed)
	if count < 0 {
		picked := make([]int, -count)
		for i := range picked {
			picked[i] = r.below(most)
		}
		return picked
	}
	count = min(count, int64(most))
	taken := make(map[int]bool, count)
	picked := make([]int, 0, count)
	for i := most - int(count); i < most; i++ { // Floyd's algorithm: each choice is equally likely
		rank := r.below(i + 1)
		if taken[rank] {
			rank = i
		}
		taken[rank] = true
		picked = append(picked, rank)
	}
	return picked
}

// random is splitmix64. Replicas of different versions must choose alike, so it is written down here.
type random uint64

func (r *random) below(n int) int {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) % uint64(n))
}
