package raftfsm_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestATrimRemovesOnlyWhatAllGroupsHaveHandled compares one part of an outbox with a list of its events.
func TestATrimRemovesOnlyWhatAllGroupsHaveHandled(t *testing.T) {
	t.Parallel()
	slot := op.XXHash.SlotOf([]byte("a"))
	parts := outboxop.OutboxParts{Outbox: Orders, First: slot, Last: slot}
	rapid.Check(t, func(rt *rapid.T) {
		f, now := NewFSM(), int64(1)
		var bodies []string
		var numbers []uint64
		var times []int64
		first := 0                  // of the events that are left
		handled := map[string]int{} // by group
		groups := rapid.SampledFrom([]string{"mail", "stock"})
		cursor := func(group string) uint64 {
			if handled[group] == 0 {
				return 0
			}
			return numbers[handled[group]-1] + 1
		}
		rt.Repeat(map[string]func(*rapid.T){
			"emit": func(*rapid.T) {
				body := fmt.Sprint(len(bodies))
				numbers = append(numbers, uint64(Do(t, f, now, Emit("a", []byte(body), outboxop.DefaultKeep))[0].Number))
				bodies = append(bodies, body)
				times = append(times, now)
			},
			"time": func(rt *rapid.T) {
				now += rapid.Int64Range(0, 2*outboxop.MaxKeep).Draw(rt, "ms")
				Do(t, f, now, groupop.Sweep{Limit: 100})
			},
			"handle": func(rt *rapid.T) {
				group := groups.Draw(rt, "group")
				from := max(handled[group], first)
				if from == len(bodies) {
					return
				}
				take := func(r outboxop.EventReader) op.Item {
					r.OnSlot = slot
					return Do(t, f, now, outboxop.TakeEvents{Outbox: Orders, Group: []byte(group), Parts: []outboxop.EventReader{r}})[0].Items[0]
				}
				token := take(outboxop.EventReader{Next: cursor(group), Lease: 10}).Version
				handled[group] = rapid.IntRange(from+1, len(bodies)).Draw(rt, "to")
				if take(outboxop.EventReader{Token: token, Next: cursor(group)}).Version == 0 {
					rt.Fatal("the progress is refused")
				}
			},
			"forget": func(rt *rapid.T) {
				group := groups.Draw(rt, "group")
				if got := Do(t, f, now, outboxop.DropOutbox{OutboxParts: parts, Group: []byte(group)})[0].Found; got != (handled[group] > 0) {
					rt.Fatalf("the group existed: %v", got)
				}
				delete(handled, group)
			},
			"trim": func(rt *rapid.T) {
				named, age := groups.Draw(rt, "named"), rapid.Int64Range(0, outboxop.MaxKeep).Draw(rt, "age")
				end, before := handled[named], first
				for _, n := range handled {
					end = min(end, n)
				}
				for first < end && now-times[first] >= age {
					first++
				}
				trim := outboxop.TrimOutbox{OutboxParts: parts, Groups: [][]byte{[]byte(named)}, Age: age}
				if got := Do(t, f, now, trim)[0].Number; got != int64(first-before) {
					rt.Fatalf("%d events are removed; want %d", got, first-before)
				}
			},
			"": func(rt *rapid.T) {
				if got, _ := Unread(t, f, now, ""); !slices.Equal(got, bodies[first:]) {
					rt.Fatalf("the events are %v; want %v", got, bodies[first:])
				}
			},
		})
		Do(t, f, now, outboxop.DropOutbox{OutboxParts: parts})
		if left := AttachedRecords(f.State()); left != 0 {
			rt.Fatalf("a drop leaves %d records", left)
		}
	})
}

func TestAnEventExpiresNoEarlierThanTheOneBefore(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 1, Emit("a", []byte("expires"), 10), Emit("a", []byte("waits"), outboxop.DefaultKeep), Emit("a", []byte("behind"), 10))
	if got, _ := Unread(t, f, 2*outboxop.MaxKeep, "mail"); !slices.Equal(got, []string{"waits", "behind"}) {
		t.Errorf("the events are %v", got)
	}
}

func TestDefaultEventsExpireAtLevel60(t *testing.T) {
	t.Parallel()
	f := LimitedAt(60, op.DefaultMaxBytes)
	Do(t, f, 1, Emit("a", []byte("v"), outboxop.DefaultKeep))
	if got, _ := Unread(t, f, outboxop.DefaultKeep+2, "mail"); len(got) > 0 {
		t.Errorf("the events are %v; the entries of 1.5 must replay unchanged", got)
	}
}
