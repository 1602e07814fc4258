package reserve

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestRequestsAreServedInOrder compares a table with a list, in which a request has its turn when no earlier one shares a key.
func TestRequestsAreServedInOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var table Table
		defer table.ReleaseFunc(func(uint64) bool { return true })
		var list []request
		granted, last := map[uint64]int{}, uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"reserve": func(t *rapid.T) {
				last++
				r := request{id: last, keys: rapid.SliceOfN(rapid.Uint64Range(1, 5), 1, 3).Draw(t, "keys")}
				table.Reserve(r.id, r.keys, time.Hour, func() { granted[r.id]++ })
				list = append(list, r)
			},
			"release": func(t *rapid.T) {
				id := rapid.Uint64Range(0, last).Draw(t, "id")
				table.Release(id)
				list = slices.DeleteFunc(list, func(r request) bool { return r.id == id })
			},
			"": func(t *rapid.T) {
				var taken []Key
				for _, r := range list {
					first := !slices.ContainsFunc(r.keys, func(k Key) bool { return slices.Contains(taken, k) })
					if (granted[r.id] == 1) != first || table.Admits(r.id, r.keys) != first {
						t.Fatalf("%d is first: %v, but was granted %d times", r.id, first, granted[r.id])
					}
					taken = append(taken, r.keys...)
				}
				if table.Empty() != (len(list) == 0) {
					t.Fatalf("empty: %v, with %d requests", table.Empty(), len(list))
				}
			},
		})
	})
}

func TestAWriteWaitsForALeaseAndKeepsItsPlace(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var table Table
		events, start := make(chan string, 4), time.Now()
		note := func(what string) func() { return func() { events <- fmt.Sprint(what, " ", time.Since(start)) } }
		table.Reserve(1, []Key{7}, time.Second, note("holder"))
		table.Extend(1, []Key{7, 8}, 2*time.Second)
		table.Queue([]Key{8, 9}, note("write"))
		table.Reserve(2, []Key{8}, time.Second, note("next"))
		table.Queue([]Key{9}, note("other"))
		for _, want := range []string{"holder 0s", "other 0s", "write 2s", "next 2s"} {
			if got := <-events; got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		if time.Sleep(time.Minute); !table.Empty() {
			t.Error("a reservation has outlived its lease")
		}
	})
}
