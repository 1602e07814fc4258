package fieldexpiry

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

const (
	never = math.MaxInt64
	// keyCost is the memory of a scheduled hash in bytes, without its key.
	keyCost = 64
)

// schedule has the first field deadline of some hashes, in group time. If it is full, it keeps the earliest ones.
type schedule struct {
	deadlines    map[string]int64
	bytes, limit int
	earliest     int64 // no deadline lies before it
	horizon      int64 // deadlines from here on may be missing, so the group must then be scanned again
}

func newSchedule() *schedule {
	return &schedule{deadlines: map[string]int64{}, earliest: never, horizon: never}
}

func (s *schedule) reset() {
	limit := s.limit
	*s = *newSchedule()
	s.limit = limit
}

// set replaces the deadline of a hash. 0 is none.
func (s *schedule) set(key []byte, deadline int64) {
	s.remove(key)
	if deadline == 0 {
		return
	}
	s.deadlines[string(key)] = deadline
	s.bytes += keyCost + len(key)
	s.earliest = min(s.earliest, deadline)
	if s.bytes > s.limit {
		s.dropLaterHalf()
	}
}

func (s *schedule) remove(key []byte) {
	if s.deadlines[string(key)] != 0 {
		delete(s.deadlines, string(key))
		s.bytes -= keyCost + len(key)
	}
}

func (s *schedule) lowerHorizon(to int64) { s.horizon = min(s.horizon, to) }

func (s *schedule) dropLaterHalf() {
	keys := slices.SortedFunc(maps.Keys(s.deadlines), func(a, b string) int { return cmp.Compare(s.deadlines[a], s.deadlines[b]) })
	for _, key := range keys[(len(keys)+1)/2:] {
		s.lowerHorizon(s.deadlines[key])
		s.remove([]byte(key))
	}
}

// due returns the hashes with an expired field. They stay in the schedule.
func (s *schedule) due(now int64) (keys [][]byte) {
	if now < s.earliest {
		return nil
	}
	s.earliest = never
	for key, deadline := range s.deadlines {
		s.earliest = min(s.earliest, deadline)
		if deadline <= now {
			keys = append(keys, []byte(key))
		}
	}
	return keys
}
