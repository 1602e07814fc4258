package fieldexpiry

import (
	"testing"

	"pgregory.net/rapid"
)

// TestAFullScheduleMissesNothingBeforeItsHorizon compares it with a map without a limit.
func TestAFullScheduleMissesNothingBeforeItsHorizon(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newSchedule()
		s.limit = 8 * (keyCost + 1)
		model := map[byte]int64{}
		for range 60 {
			key := rapid.ByteMax(30).Draw(t, "key")
			model[key] = rapid.Int64Range(0, 20).Draw(t, "deadline")
			s.set([]byte{key}, model[key])
			if s.bytes > s.limit || s.bytes != len(s.deadlines)*(keyCost+1) {
				t.Fatalf("%d hashes count %d bytes, and the limit is %d", len(s.deadlines), s.bytes, s.limit)
			}
			now := min(rapid.Int64Range(0, 20).Draw(t, "now"), s.horizon-1)
			due := map[byte]bool{}
			for _, key := range s.due(now) {
				due[key[0]] = true
			}
			for key, deadline := range model {
				want := deadline != 0 && deadline <= now
				if due[key] != want {
					t.Fatalf("a deadline of %d is due at %d: %v, want %v", deadline, now, due[key], want)
				}
			}
		}
	})
}
