package lockop

import (
	"slices"
	"testing"
)

// TestNewHoldersAreFound among those who hold a lock already.
func TestNewHoldersAreFound(t *testing.T) {
	t.Parallel()
	lockOf := func(holders, waiting []uint64) []byte {
		l := lock{units: 10}
		for i, token := range slices.Concat(holders, waiting) {
			l.places = append(l.places, place{token: token, holds: i < len(holders), owner: []byte("somebody")})
		}
		return l.encode()
	}
	for _, tt := range []struct {
		before, after, found []uint64
		changed              bool
	}{
		{[]uint64{1, 2, 3}, []uint64{1, 2, 3}, nil, false},
		{[]uint64{1, 2, 3}, []uint64{2, 3}, nil, true},
		{[]uint64{1, 2, 3}, []uint64{1, 3, 4, 5}, []uint64{4, 5}, true},
		{[]uint64{1}, []uint64{2}, []uint64{2}, true},
		{[]uint64{0}, []uint64{0}, []uint64{0}, true}, // a lease ended without a renewal, and somebody else has just taken the lock
		{nil, []uint64{1, 2}, []uint64{1, 2}, true},
		{[]uint64{1, 2}, nil, nil, true},
	} {
		var found []uint64
		changed := NewHolders(lockOf(tt.before, []uint64{4, 5}), lockOf(tt.after, []uint64{9}), func(token uint64) { found = append(found, token) })
		if changed != tt.changed || !slices.Equal(found, tt.found) {
			t.Errorf("%v → %v: found %v, changed %v", tt.before, tt.after, found, changed)
		}
	}
}
