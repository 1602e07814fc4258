package recency

import (
	"cmp"
	"slices"
)

// Present is the time of bytes that are in use now. It is later than all others.
const Present = 1 << 62

// Use is some bytes that were last used at about the same time.
type Use struct {
	Time  int64 `codec:"t"` // in ms since the Unix epoch
	Bytes int64 `codec:"b"`
}

// join returns both uses as one, at the time of the larger one. An average would be no time at which anything was used.
func (u Use) join(other Use) Use {
	if other.Bytes > u.Bytes {
		u.Time = other.Time
	}
	u.Bytes += other.Bytes
	return u
}

// Profile divides bytes by the time of their last use.
type Profile []Use

// With appends a use, unless it has no bytes.
func (p Profile) With(u Use) Profile {
	if u.Bytes == 0 {
		return p
	}
	return append(p, u)
}

// Bytes returns the sum.
func (p Profile) Bytes() (bytes int64) {
	for _, u := range p {
		bytes += u.Bytes
	}
	return bytes
}

// Condensed sorts the uses by time, and joins neighbours. At most twice as many remain as a Tracker has.
func (p Profile) Condensed() Profile {
	slices.SortFunc(p, func(a, b Use) int { return cmp.Compare(a.Time, b.Time) })
	part := p.Bytes() / periods
	var condensed Profile
	for _, u := range p {
		last := len(condensed) - 1
		if last >= 0 && condensed[last].Bytes+u.Bytes <= part {
			condensed[last] = condensed[last].join(u)
		} else {
			condensed = append(condensed, u)
		}
	}
	return condensed
}

// Newest returns how many of the most recently used bytes each profile has, if those are so many together. Uses of the same time
// count in proportion.
func Newest(profiles []Profile, bytes float64) []float64 {
	var from, to int64
	for _, p := range profiles {
		for _, u := range p {
			to = max(to, u.Time+1)
		}
	}
	for to-from > 1 { // at least so many bytes were used from the first time on, and fewer from the second
		middle := from + (to-from)/2
		if sum(usedSince(profiles, middle)) >= bytes {
			from = middle
		} else {
			to = middle
		}
	}
	newest := usedSince(profiles, to)
	beyond := usedSince(profiles, from)
	tied := sum(beyond) - sum(newest)
	if tied <= 0 {
		return newest
	}
	part := min((bytes-sum(newest))/tied, 1)
	for i := range newest {
		newest[i] += (beyond[i] - newest[i]) * part
	}
	return newest
}

func usedSince(profiles []Profile, time int64) []float64 {
	used := make([]float64, len(profiles))
	for i, p := range profiles {
		for _, u := range p {
			if u.Time >= time {
				used[i] += float64(u.Bytes)
			}
		}
	}
	return used
}

func sum(all []float64) (total float64) {
	for _, n := range all {
		total += n
	}
	return total
}
