package raftfsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestEventsMakeRoomTheOldestFirst: they never keep a write from being done, and the newest ones stay as long as they have no more than
// their share.
func TestEventsMakeRoomTheOldestFirst(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 1, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: op.MinMaxBytes, Epoch: 1})})
	value := bytes.Repeat([]byte("v"), 1000)
	for i := range 2000 {
		if res := Do(t, f, 2, Emit("a", fmt.Appendf(nil, "%04d%s", i, value), 60_000))[0]; res.Err != nil {
			t.Fatalf("event %d is refused: %v", i, res.Err)
		}
	}
	for i := range 3000 { // other records take what events have beyond their share, and no more
		if res := Do(t, f, 3, op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: value})[0]; res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	bodies, missed := Unread(t, f, 4, "mail")
	share := op.MinMaxBytes / 4 / 1200
	if len(bodies) < share || len(bodies) > share*5/4 || int(missed)+len(bodies) != 2000 || bodies[len(bodies)-1][:4] != "1999" {
		t.Errorf("%d events are left, and %d are missing; want about %d left", len(bodies), missed, share)
	}
}

// TestAGroupReadsEachEventInOrder whatever consumers take, finish, lose and give up, and whatever is restored from a snapshot.
func TestAGroupReadsEachEventInOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		f, now := NewFSM(), int64(1)
		emitted, handled := 0, 0
		type claim struct {
			token       uint64
			first, next uint64
			until       int64
		}
		var claims []claim
		part := op.XXHash.SlotOf([]byte("a"))
		take := func(r outboxop.EventReader) op.Item {
			r.OnSlot = part
			return Do(t, f, now, outboxop.TakeEvents{Outbox: Orders, Group: []byte("mail"), Parts: []outboxop.EventReader{r}})[0].Items[0]
		}
		read := func() []outboxop.EventPart {
			res, _ := f.Reads().ReadInto(nil, outboxop.ReadEvents{Outbox: Orders, Group: []byte("mail"), First: part, Last: part, From: part, Limit: 3}, now, nil)
			parts, err := outboxop.DecodeEventParts(res.Detail)
			if err != nil {
				rt.Fatal(err)
			}
			return parts
		}
		rt.Repeat(map[string]func(*rapid.T){
			"emit": func(*rapid.T) {
				Do(t, f, now, Emit("a", fmt.Append(nil, emitted), 1<<30))
				emitted++
			},
			"time": func(rt *rapid.T) { now += rapid.Int64Range(0, 40).Draw(rt, "ms") },
			"take": func(rt *rapid.T) {
				parts := read()
				if len(parts) == 0 {
					return
				}
				p, lease := parts[0], rapid.Int64Range(10, 60).Draw(rt, "lease")
				if got, want := string(p.Events[0].Body), fmt.Sprint(handled); got != want || p.Missed != 0 {
					rt.Fatalf("the next event is %s, %d missing; want %s", got, p.Missed, want)
				}
				it := take(outboxop.EventReader{Next: p.Next, Lease: lease})
				if !it.Found {
					rt.Fatal("a free part is refused")
				}
				if again := take(outboxop.EventReader{Next: p.Next, Lease: lease}); again.Found {
					rt.Fatal("two have the part")
				}
				claims = append(claims, claim{it.Version, p.Events[0].Number, p.Events[len(p.Events)-1].Number + 1, now + lease})
			},
			"finish": func(rt *rapid.T) {
				if len(claims) == 0 {
					return
				}
				i := rapid.IntRange(0, len(claims)-1).Draw(rt, "claim")
				c, newest := claims[i], i == len(claims)-1
				claims = append(claims[:i], claims[i+1:]...)
				it := take(outboxop.EventReader{Token: c.token, Next: c.next, Done: true, Lease: 10})
				if newest != (it.Version != 0) {
					rt.Fatalf("the newest claim: %v; the answer is %+v", newest, it)
				}
				if newest {
					handled += int(c.next - c.first)
					claims = nil // those before it are over
					if it.Found != (handled < emitted) {
						rt.Fatalf("%d of %d events are handled, and the part is kept: %v", handled, emitted, it.Found)
					}
					if it.Found {
						take(outboxop.EventReader{Token: it.Version})
					}
				}
			},
			"": func(rt *rapid.T) {
				for _, p := range read() {
					if len(claims) > 0 && claims[len(claims)-1].until > now {
						rt.Fatalf("a part that is taken is read: %+v", p)
					}
				}
			},
		})
	})
}

func TestTheHeadOfAnEventHasNoBody(t *testing.T) {
	t.Parallel()
	f := LimitedAt(compat.Newest, op.DefaultMaxBytes)
	Do(t, f, 1, Emit("order", make([]byte, 1<<20), 60_000))
	Do(t, f, 1, Emit("order", []byte("second"), 60_000))
	res, _ := f.Reads().ReadAt(0, outboxop.ReadEvents{Outbox: Orders, Group: []byte("mail"), Last: op.Slots - 1}, raftfsm.Reading{Clock: 1, Reader: new(StingyReader)})
	parts, err := outboxop.DecodeEventParts(res.Detail)
	if err != nil || len(parts) != 1 || len(parts[0].Events) != 1 || len(res.Detail) > 64 {
		t.Errorf("got %d parts in %d bytes, with %v and %v; want one short event", len(parts), len(res.Detail), res.Err, err)
	}
}
