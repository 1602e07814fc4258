package lockturns

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
)

func lockOf(key, prefix string) prefixlock.Lock {
	return prefixlock.Lock{Key: []byte(key), Prefixes: prefixlock.Prefixes{[]byte(prefix)}}
}

func at(ms int) time.Time { return time.UnixMilli(1e12 + int64(ms)) }

// afterWrites returns the turns after writes of a key at some times, under a lock on "page:".
func afterWrites(key string, times ...int) (*Turns, []prefixlock.Lock) {
	turns := new(Turns)
	held := []prefixlock.Lock{lockOf("first", "page:")}
	for _, ms := range times {
		turns.NoteWrite([][]byte{[]byte("job:1"), []byte(key)}, held, at(ms))
	}
	return turns, held
}

func TestWhenTheNextLockIsAdmitted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		key         string
		writes      []int
		prefix      string
		freed, want int
	}{
		"without writers":           {"page:1", nil, "page:", 50, 50},
		"beside other writers":      {"user:1", []int{0, 40}, "page:", 50, 50},
		"on another prefix":         {"page:1", []int{0, 40}, "user:", 50, 50},
		"after a short lock":        {"page:1", []int{0, 40}, "page:", 50, 100},
		"on a wider prefix":         {"page:1", []int{0, 40}, "", 50, 100},
		"after a long lock":         {"page:1", []int{0, 250, 500, 750, 990}, "page:", 1000, 1291},
		"after the writer has left": {"page:1", []int{0, 250}, "page:", 1000, 1000},
	} {
		turns, _ := afterWrites(tc.key, tc.writes...)
		got := tc.freed
		for !turns.Admit(lockOf("next", tc.prefix), nil, at(got)) {
			got++
		}
		if got != tc.want {
			t.Errorf("%s: at %d ms, want %d", name, got, tc.want)
		}
	}
}

func TestNoLockFollowsRightBehindACommit(t *testing.T) {
	t.Parallel()
	turns, held := afterWrites("page:1", 0)
	if turns.Admit(lockOf("next", "page:"), held, at(200)) {
		t.Error("it is admitted while the first one is held")
	}
}

func TestALockGrowsWhileWritersWaitForIt(t *testing.T) {
	t.Parallel()
	turns, held := afterWrites("page:1", 0, 40)
	if !turns.Admit(lockOf("first", ""), held, at(50)) {
		t.Error("it waits for writers that wait for it")
	}
}

// A writer with long pauses may sleep through several short locks.
func TestEachShortLockIsFollowedByATurn(t *testing.T) {
	t.Parallel()
	turns, _ := afterWrites("page:1", 0)
	next := lockOf("next", "page:")
	for began := 0; began < 200; began += 40 {
		early := turns.Allows(next, nil, at(began+20)) || turns.Allows(next, nil, at(began+39))
		if early || !turns.Allows(next, nil, at(began+40)) || !turns.Admit(next, nil, at(began+40)) {
			t.Fatalf("the lock from %d ms on is not followed by a turn of 20 ms", began)
		}
	}
}
