// Package helddeadline has the deadlines that a move from Redis holds back, and keeps clients from keys that have outlived theirs.
//
// A move replays commands later than they have run. A key that had expired meanwhile would miss the EXPIRE that has kept it alive. So its
// deadline is moved far into the future, and moved back at the end. The source sends a DEL for each key that expires.
//
// See docs/decisions/0094-migration.md.
package helddeadline

// Deadlines from the year 2020 to 2070 are moved by 230 years, which is within the longest time to live. Earlier ones have passed anyway,
// and later ones are no danger. All times are in ms.
const (
	year = 31_556_952_000

	// Shift is how far a held deadline lies behind the real one.
	Shift = 230 * year

	first = 50*year + Shift
	last  = 100*year + Shift

	// From and Until bound the held deadlines. A commit moves one by moments.
	From  = first - year
	Until = last + year
)

// Is reports whether a deadline is held.
func Is(deadline int64) bool { return From <= deadline && deadline < Until }

// Hold returns the held form of a deadline. One that already looks held is moved out of that range.
func Hold(deadline int64) int64 {
	switch {
	case deadline <= 0:
		return deadline
	case deadline < last-Shift:
		return max(deadline+Shift, first)
	case Is(deadline):
		return Until + year
	}
	return deadline
}
