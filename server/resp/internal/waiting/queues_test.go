package waiting

import (
	"bytes"
	"fmt"
	"testing"
)

func enter(t *testing.T, a *Queues, kind Kind, keys string) *Waiter {
	t.Helper()
	w, err := a.Enter(kind, bytes.Split([]byte(keys), []byte(",")))
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// TestANewcomerDoesNotOvertake those who wait at the same key. At its other keys it may try.
func TestANewcomerDoesNotOvertake(t *testing.T) {
	a := New(t.Context(), nil, nil, nil)
	first, second := enter(t, a, Poppers, "a"), enter(t, a, Poppers, "a,b,a")
	if got := second.Turns(); len(got) != 1 || string(got[0]) != "b" {
		t.Errorf("the newcomer tries at %q, want b", got)
	}
	second.Leave()
	if got := first.Turns(); len(a.byKey) != 1 || len(got) != 1 {
		t.Errorf("the first one tries at %q of %d keys, want a", got, len(a.byKey))
	}
}

func TestConsumerGroupsShareNoQueue(t *testing.T) {
	a := New(t.Context(), nil, nil, nil)
	for group, key := range map[string]string{"a": "b c", "a b": "c", "b": "c"} {
		if len(enter(t, a, Consumers([]byte(group)), key).Turns()) != 1 {
			t.Errorf("group %q waits behind another one", group)
		}
	}
}

// TestWaitingIsBounded in the keys of a command, and of all clients of a node together.
func TestWaitingIsBounded(t *testing.T) {
	a := New(t.Context(), nil, nil, nil)
	var all []*Waiter
	for _, step := range []struct{ keys, total int }{{maxKeys + 1, 0}, {256, maxQueues / 2}, {fewKeys + 1, maxQueues / 2}, {fewKeys, maxQueues}, {1, maxQueues}} {
		for len(a.byKey) <= maxQueues {
			keys := make([][]byte, step.keys)
			for i := range keys {
				keys[i] = fmt.Append(nil, len(a.byKey)+i)
			}
			w, err := a.Enter(Poppers, keys)
			if err != nil {
				break
			}
			all = append(all, w)
		}
		if len(a.byKey) != step.total {
			t.Errorf("commands with %d keys fill %d queues, want %d", step.keys, len(a.byKey), step.total)
		}
	}
	for _, w := range all {
		w.Leave()
	}
	if len(a.byKey) != 0 || a.Any() {
		t.Errorf("%d keys are left", len(a.byKey))
	}
}
