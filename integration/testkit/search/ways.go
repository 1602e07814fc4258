package search

import (
	"cmp"
	"slices"
)

// way is a step from one state to another. Both are positions in the set of states.
type way struct{ from, to uint32 }

type ways []way

// deadEnd returns the first of count states from which no way leads to an end.
func (w ways) deadEnd(count int, ended func(int) bool) (at int, dead bool) {
	slices.SortFunc(w, func(a, b way) int { return cmp.Compare(a.to, b.to) })
	first := make([]int, count+1) // of the ways to each state
	for _, x := range w {
		first[x.to+1]++
	}
	for i := range count {
		first[i+1] += first[i]
	}
	ends := make([]bool, count)
	var todo []uint32
	for i := range ends {
		if ends[i] = ended(i); ends[i] {
			todo = append(todo, uint32(i))
		}
	}
	for len(todo) > 0 {
		to := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, x := range w[first[to]:first[to+1]] {
			if !ends[x.from] {
				ends[x.from] = true
				todo = append(todo, x.from)
			}
		}
	}
	at = slices.Index(ends, false)
	return at, at >= 0
}
