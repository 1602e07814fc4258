package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/redistext"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
)

// redisSlots is how many hash slots a Redis Cluster has.
const redisSlots = keyslot.Count

func slotOf(name []byte) int { return int(keyslot.Of(name)) }

// slotSet holds the slots of a master. A nil set stands for a standalone Redis, and has all keys.
type slotSet [redisSlots]bool

func (s *slotSet) hasKey(name []byte) bool { return s == nil || s[slotOf(name)] }

// first returns the lowest slot, or -1.
func (s *slotSet) first() int { return slices.Index(s[:], true) }

// add returns the number of slots in the ranges.
func (s *slotSet) add(ranges []redistext.Range) (count int) {
	for _, r := range ranges {
		for slot := r.First; slot <= r.Last; slot++ {
			s[slot] = true
			count++
		}
	}
	return count
}

// String returns ranges such as 0-99,200-200. The journal stores this form.
func (s *slotSet) String() string {
	if s == nil {
		return ""
	}
	var ranges []string
	from := 0
	for slot := range redisSlots {
		switch {
		case !s[slot]:
			from = slot + 1
		case slot == redisSlots-1 || !s[slot+1]:
			ranges = append(ranges, fmt.Sprint(from, "-", slot))
		}
	}
	return strings.Join(ranges, ",")
}
