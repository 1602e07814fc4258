package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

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

// addRange adds a slot such as 7, or a range such as 0-5460. It returns the number of slots.
func (s *slotSet) addRange(text string) (int, error) {
	low, high, isRange := strings.Cut(text, "-")
	if !isRange {
		high = low
	}
	from, badLow := strconv.Atoi(low)
	to, badHigh := strconv.Atoi(high)
	if badLow != nil || badHigh != nil || from > to || to >= redisSlots {
		return 0, fmt.Errorf("%.40q is no range of slots", text)
	}
	for slot := from; slot <= to; slot++ {
		s[slot] = true
	}
	return to - from + 1, nil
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
