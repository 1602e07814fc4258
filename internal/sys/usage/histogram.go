package usage

// Histogram counts calls by duration, in four classes for each power of two. Nodes exchange it, so the classes never change.
type Histogram []int64

// AddTo adds the measured calls to h.
func (c *Counts) AddTo(h *Histogram) {
	for class := range c.times {
		h.add(class, c.times[class].Load())
	}
}

// AddGrowth adds the calls that now has and before had not. A count that was reset adds nothing.
func (h *Histogram) AddGrowth(before, now Histogram) {
	for class, calls := range now[:min(len(now), classes)] {
		if class < len(before) {
			calls -= before[class]
		}
		h.add(class, calls)
	}
}

func (h *Histogram) add(class int, calls int64) {
	if calls <= 0 {
		return
	}
	for len(*h) <= class {
		*h = append(*h, 0)
	}
	(*h)[class] += calls
}

// Total returns the number of calls.
func (h Histogram) Total() (calls int64) {
	for _, n := range h {
		calls += n
	}
	return calls
}

// Powers is [Counts.Powers] without the zeros at its end.
func (h Histogram) Powers() []int64 {
	var powers Histogram
	for class, calls := range h {
		powers.add(powerOf(class), calls)
	}
	return powers
}

// Quantile estimates the duration in µs that a share of the calls did not exceed. It interpolates within a class. Without calls it is 0.
func (h Histogram) Quantile(share float64) float64 {
	rank, from := share*float64(h.Total()), 0.0
	for class, calls := range h {
		to := float64(longest(class) + 1)
		if calls > 0 && rank <= float64(calls) {
			return from + (to-from)*rank/float64(calls)
		}
		rank, from = rank-float64(calls), to
	}
	return 0
}
