package raftfsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func acquire(units, of int64, wait bool) lockop.Acquire {
	return lockop.Acquire{Name: LockName, Units: units, Of: of, TTL: 1000, Wait: wait}
}

func places(f *raftfsm.FSM, time int64) []op.Item {
	return Read(f, lockop.ShowLock{Name: LockName}, time, nil).Items
}

// TestLocksGoByTheBook lets callers ask, renew, give back and die at random. What each is told must be what a list of
// leases says.
func TestLocksGoByTheBook(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		type lease struct {
			units int64
			ends  int64
			holds bool
		}
		const of, long = 3, 1000
		f, now, leases := NewFSM(), int64(1000), map[uint64]*lease{}
		var order []uint64 // of all tokens that were given out
		alive := func(token uint64) bool { return leases[token] != nil && leases[token].ends > now }
		free := func() (free int64) {
			free = of
			for token, l := range leases {
				if l.holds && alive(token) {
					free -= l.units
				}
			}
			return free
		}
		grant := func() { // to those who are next; nobody overtakes
			for _, token := range order {
				if l := leases[token]; alive(token) && !l.holds {
					if l.units > free() {
						return
					}
					l.holds, l.ends = true, now+long
				}
			}
		}
		waits := func() bool {
			for token, l := range leases {
				if alive(token) && !l.holds {
					return true
				}
			}
			return false
		}
		pick := func() uint64 {
			if len(order) == 0 {
				return 1
			}
			return order[rapid.IntRange(0, len(order)-1).Draw(t, "token")]
		}
		// change reports whether the lock was written. Only then others get what has become free.
		change := func(t *rapid.T, o op.Write, res *op.Result) (written bool) {
			slot := op.XXHash.SlotOf(LockName)
			before := f.State().Records().Versions()[slot]
			*res = Do(t, f, now, o)[0]
			return f.State().Records().Versions()[slot] != before
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				var got []string
				for _, it := range places(f, now) {
					got = append(got, fmt.Sprint(it.Version, it.Found))
				}
				var want []string
				for _, holds := range []bool{true, false} {
					for _, token := range order {
						if alive(token) && leases[token].holds == holds {
							want = append(want, fmt.Sprint(token, holds))
						}
					}
				}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Fatalf("at %d the lock has %v, want %v", now, got, want)
				}
			},
			"time goes on": func(t *rapid.T) { now += rapid.Int64Range(1, 700).Draw(t, "ms") },
			"acquire": func(t *rapid.T) {
				units, wait := rapid.Int64Range(1, of).Draw(t, "units"), rapid.Bool().Draw(t, "wait")
				var res op.Result
				written := change(t, acquire(units, of, wait), &res)
				if written {
					grant()
				}
				fits := written && !waits() && units <= free()
				if res.Err != nil || res.Found != fits || res.Unmet == written {
					t.Fatalf("%d units: %+v; want them at once: %v", units, res, fits)
				}
				if !written {
					standing := map[uint64]lease{}
					for token, l := range leases {
						standing[token] = *l
					}
					if grant(); !waits() && units <= free() {
						t.Fatalf("%d units are refused although they are free", units)
					}
					for token, l := range standing {
						*leases[token] = l
					}
					return
				}
				if len(order) > 0 && res.Version <= order[len(order)-1] {
					t.Fatalf("token %d comes after %d", res.Version, order[len(order)-1])
				}
				order = append(order, res.Version)
				leases[res.Version] = &lease{units, now + long, fits}
			},
			"renew": func(t *rapid.T) {
				token := pick()
				there := alive(token)
				var res op.Result
				if written := change(t, lockop.Renew{Name: LockName, Token: token}, &res); written != there || res.Unmet == there {
					t.Fatalf("renewing %d: %+v; want it there: %v", token, res, there)
				}
				if there {
					grant()
					leases[token].ends = now + long
				}
			},
			"release": func(t *rapid.T) {
				token := pick()
				there := alive(token)
				var res op.Result
				written := change(t, lockop.Release{Name: LockName, Token: token}, &res)
				if res.Found != there {
					t.Fatalf("releasing %d: %+v; want it there: %v", token, res, there)
				}
				delete(leases, token)
				if written {
					grant()
				}
			},
		})
	})
}

// TestALeaseThatAnElectionCutsShortLastsALittleLonger, once, even if the new leader's clock is an hour ahead.
func TestALeaseThatAnElectionCutsShortLastsALittleLonger(t *testing.T) {
	t.Parallel()
	const hour = 3600_000
	f := NewFSM()
	abandoned := Do(t, f, 10_000, lockop.Acquire{Name: []byte("abandoned"), Units: 1, Of: 1, TTL: 1000})[0].Version
	held := Do(t, f, 12_000, acquire(1, 1, false))[0].Version
	renew := func(name string, token uint64, time int64) bool {
		return !Do(t, f, time, lockop.Renew{Name: []byte(name), Token: token})[0].Unmet
	}
	Do(t, f, 12_100+hour, lockop.Lead{})
	if renew("abandoned", abandoned, 12_101+hour) {
		t.Error("a lease that had ended before the election is there again")
	}
	if !renew("lock", held, 12_100+hour+499) {
		t.Error("the holder could not renew its lease after the election")
	}
	Do(t, f, 12_100+2*hour, lockop.Lead{})
	if renew("lock", held, 12_100+2*hour+500) {
		t.Error("a lease lasts for more than half its time after an election")
	}
	held = Do(t, f, 12_200+2*hour+1000, acquire(1, 1, false))[0].Version
	Do(t, f, 12_200+2*hour+2000, lockop.Lead{})
	if renew("lock", held, 12_200+2*hour+2001) {
		t.Error("a second election within a minute gives time again")
	}
}

func TestATokenIsAdmittedOnlySoonAfterItsHolderWasSeen(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	write := func(time, since int64, key string) *op.Error {
		return Do(t, f, time, txnop.Fenced{Name: LockName, Token: 5, Since: since, Op: Set(key, "")})[0].Err
	}
	for _, step := range []struct {
		time, since int64
		key         string
		admitted    bool
	}{
		{10_000, 0, "k", false},
		{14_999, 10_000, "k", true},
		{15_000, 10_000, "other", false},
		{20_000, 0, "k", true}, // its guard is there
	} {
		if err := write(step.time, step.since, step.key); (err == nil) != step.admitted || err != nil && err.Kind != op.KindNotAdmitted {
			t.Errorf("%+v: %v", step, err)
		}
	}
}

func TestLimitsAreExact(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f, now := NewFSM(), int64(1_000_000)
		burst, interval := rapid.Int64Range(1, 20).Draw(t, "burst"), rapid.Int64Range(1, 50_000).Draw(t, "interval")
		var taken []int64 // when, for each unit
		t.Repeat(map[string]func(*rapid.T){
			"time goes on": func(t *rapid.T) { now += rapid.Int64Range(1, 300).Draw(t, "ms") },
			"take": func(t *rapid.T) {
				n := rapid.Int64Range(1, burst).Draw(t, "units")
				res := Do(t, f, now, lockop.Take{Name: LockName, Units: n, Interval: interval, Burst: burst})[0]
				if res.Unmet {
					if again := Do(t, f, now+res.TTL, lockop.Take{Name: LockName, Units: n, Interval: interval, Burst: burst})[0]; again.Unmet {
						t.Fatalf("refused until %d ms later, and then again", res.TTL)
					}
					now += res.TTL
				}
				for range n {
					taken = append(taken, now)
				}
				// In no time from i on, there were more units than the burst and what has come since.
				for i, from := range taken {
					if most := burst + (now-from)*1000/interval + 1; int64(len(taken)-i) > most {
						t.Fatalf("%d units in %d ms, want at most %d", len(taken)-i, now-from, most)
					}
				}
			},
		})
	})
}

// TestNoFloodOfRecordsTakesALockAway, nor a limit, nor the guard that keeps late holders out, nor the answer to a request that may come
// again.
func TestNoFloodOfRecordsTakesALockAway(t *testing.T) {
	t.Parallel()
	f := Limited(4000)
	take := lockop.Take{Name: LockName, Units: 1, Interval: 3600_000_000, Burst: 1}
	newer := txnop.Fenced{Name: LockName, Token: 9, Since: 1, Op: Set("k", "")}
	older := txnop.Fenced{Name: LockName, Token: 8, Since: 1, Op: Set("k", "")}
	once := txnop.Once{Key: op.AttachedKey(5, op.AnswerKind, nil), Mark: make([]byte, txnop.MarkSize), TTL: 1000, Txn: txnop.Txn{Then: []op.Op{Add("{s}n")}}, Rationed: true}
	held := Do(t, f, 1, acquire(1, 1, false), take, newer, once)
	for i := range 100 {
		Do(t, f, 2, op.Set{Key: fmt.Append(nil, "flood ", i), Value: make([]byte, 400)})
	}
	now := Do(t, f, 3, acquire(1, 1, false), take, older, once)
	if held[0].Err != nil || held[1].Unmet || held[2].Err != nil || !now[0].Unmet || !now[1].Unmet || !now[2].Err.Is(op.ErrFenced) || held[3].Err != nil || !now[3].Found {
		t.Errorf("first %+v, then %+v", held, now)
	}
	if Get(f, "flood 0", 3).Found {
		t.Error("nothing was evicted")
	}
}

// TestLocksWorkWithoutMemory: who has a lock keeps it, gives it back, and the next one gets it. Nobody new can wait.
func TestLocksWorkWithoutMemory(t *testing.T) {
	t.Parallel()
	f := Limited(2000)
	session := Open(t, f, 1)
	first := Do(t, f, 1, acquire(1, 1, true))[0].Version
	second := Do(t, f, 1, acquire(1, 1, true))[0].Version
	for i := 0; Do(t, f, 1, op.Set{Key: fmt.Append(nil, i), Protect: true})[0].Err == nil; i++ {
	}
	Do(t, f, 2, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 1000})}) // now there is less than nothing
	if res := Do(t, f, 3, acquire(1, 1, true))[0]; !res.Err.Is(op.ErrOutOfMemory) {
		t.Errorf("a new waiter: %+v; want no room for it", res)
	}
	for i, token := range []uint64{first, second} {
		next := op.Command{Session: session, Sequence: uint64(2*i + 1), Op: lockop.Renew{Name: LockName, Token: token}}
		if res := Run(t, f, 4, next); res.Err != nil || !res.Found {
			t.Errorf("renewing %d: %+v; want it to hold the lock", token, res)
		}
		next.Sequence, next.Op = next.Sequence+1, lockop.Release{Name: LockName, Token: token}
		if res := Run(t, f, 5, next); res.Err != nil || !res.Found {
			t.Errorf("releasing %d: %+v", token, res)
		}
	}
}

// TestALockHasRoomForSoManyPlaces: then others are refused, and leave nothing.
func TestALockHasRoomForSoManyPlaces(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 1, acquire(1, 1, true), acquire(1, 1, true))
	key := op.AttachedKey(op.XXHash.SlotOf(LockName), op.LockKind, LockName)
	rec, _ := f.State().Lookup(key)
	value := bytes.Clone(rec.Value)
	waiter := value[4+(len(value)-4)/2:]
	value = append(value, bytes.Repeat(waiter, op.MaxPlaces-3)...)
	Do(t, f, 1, op.Set{Key: key, Value: value, Protect: true})
	for i, found := range []bool{true, false} { // one more, and one too many
		res := Do(t, f, 2, acquire(1, 1, true))[0]
		if taken := res.Err == nil; taken != found || !taken && (res.Err.Kind != op.KindConflict || res.Err.Field != "name") {
			t.Errorf("place %d: %+v", op.MaxPlaces+i, res)
		}
	}
	if n := Read(f, lockop.ShowLock{Name: LockName}, 2, nil).Number; n != op.MaxPlaces {
		t.Errorf("the lock has %d places, want %d", n, op.MaxPlaces)
	}
}
