package limits_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// clientLock is what SET NX PX of a Redis client comes to.
func clientLock(key string, ttl int64) op.Set {
	return op.Set{Key: []byte(key), Value: []byte("a token"), TTL: ttl, Lock: true, Cond: op.Cond{Kind: op.CondAbsent}}
}

// TestNoFloodTakesALockFromARedisClient: neither values, nor sticky or protected ones, nor other locks. Below level 60, these are refused.
func TestNoFloodTakesALockFromARedisClient(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	f, value := LimitedAt(op.Tenants, limit), make([]byte, 100)
	flood := func(kind string, o op.Set) (refused *op.Error) {
		for i := 0; i < 1000 && refused == nil; i++ {
			o.Key = fmt.Append(nil, kind, i)
			refused = Do(t, f, 1000, o)[0].Err
		}
		return refused
	}
	Do(t, f, 1000, clientLock("lock", 50_000))
	Do(t, f, 1000, clientLock("two steps", 0))
	Do(t, f, 1000, op.Expire{Key: []byte("two steps"), TTL: 50_000, Lock: true})
	if err := flood("plain", op.Set{Value: value}); err != nil {
		t.Error(err)
	}
	if err := flood("sticky", op.Set{Value: value, Sticky: true}); err != nil {
		t.Error(err)
	}
	Do(t, f, 1000, clientLock("at the same moment", 0))
	err := flood("lock", clientLock("", 10_000))
	held := f.State().Records().Census().Rationed().Locks
	if !err.Is(op.ErrOutOfMemory) || held > limit/4 || held < limit/5 {
		t.Errorf("%d bytes of locks of %d, and then %v; want nearly a quarter", held, limit, err)
	}
	refused := []op.Write{clientLock("late", 0), txnop.Txn{Then: []op.Op{clientLock("late", 0)}}, txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{clientLock("late", 0)}}}
	for _, o := range refused {
		if res := Do(t, f, 1000, o)[0]; !res.Err.Is(op.ErrOutOfMemory) {
			t.Errorf("the first of two steps, without room, by %T: %v", o, res.Err)
		}
	}
	if res := Do(t, f, 1000, op.Set{Key: []byte("cached"), Value: make([]byte, op.MaxLockToken+1), Lock: true})[0]; res.Err != nil {
		t.Errorf("a value too long for a lock: %v", res.Err)
	}
	if res := Do(t, f, 1000, op.Expire{Key: []byte("at the same moment"), TTL: 50_000, Lock: true})[0]; !res.Found || f.State().Records().Census().Rationed().Locks <= held {
		t.Errorf("the second step, without room: %+v, and %d bytes of locks; want it done, and over %d", res, f.State().Records().Census().Rationed().Locks, held)
	}
	if err := flood("protected", op.Set{Value: value, Protect: true}); !err.Is(op.ErrOutOfMemory) {
		t.Errorf("protected records: %v", err)
	}
	for _, key := range []string{"lock", "two steps", "lock0", "lock30"} {
		if !Get(f, key, 1000).Found {
			t.Errorf("%s is gone", key)
		}
	}
	if res := Do(t, f, 1000, clientLock("lock", 50_000))[0]; !res.Unmet {
		t.Errorf("a second client: %+v; want the lock busy", res)
	}
	if res := Do(t, f, 1000, op.Set{Key: []byte("lock"), Value: []byte("a token"), TTL: 50_000})[0]; res.Err != nil {
		t.Errorf("the holder cannot renew it: %v", res.Err)
	}
	if res := Do(t, f, 11_000, clientLock("another", 10_000))[0]; res.Err != nil {
		t.Errorf("when others have ended: %v", res.Err)
	}
}

// TestWhatCountsAsALock: a short value that ends within an hour, however it is renewed. Everything else that was set only because its
// key did not exist is sticky.
func TestWhatCountsAsALock(t *testing.T) {
	t.Parallel()
	const hour = 3600_000
	key := []byte("l")
	inAnHour := op.Expire{Key: key, TTL: hour, Lock: true}
	for name, test := range map[string]struct {
		steps []op.Write
		want  string
	}{
		"an hour":              {[]op.Write{clientLock("l", hour)}, "lock"},
		"longer":               {[]op.Write{clientLock("l", hour+1)}, "sticky"},
		"without end":          {[]op.Write{clientLock("l", 0)}, "sticky"},
		"then with an end":     {[]op.Write{clientLock("l", 0), inAnHour}, "lock"},
		"then with a late one": {[]op.Write{clientLock("l", 0), op.Expire{Key: key, TTL: hour + 1, Lock: true}}, "sticky"},
		"then, over groups":    {[]op.Write{clientLock("l", 0), txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{inAnHour}}, txnop.Finish{Attempt: AttemptOf(1, 1), Commit: true}}, "lock"},
		"then, by another":     {[]op.Write{clientLock("l", 0), op.Expire{Key: key, TTL: hour}}, "sticky"},
		"kept, and then not":   {[]op.Write{clientLock("l", 1000), op.Expire{Key: key}, inAnHour}, "lock"},
		"a value with an end":  {[]op.Write{Set("l", "v"), inAnHour}, ""},
		"a long one, then":     {[]op.Write{op.Set{Key: key, Value: make([]byte, 129), Lock: true}, inAnHour}, "sticky"},
		"a long value":         {[]op.Write{op.Set{Key: key, Value: make([]byte, 129), TTL: 9, Lock: true}}, "sticky"},
		"renewed":              {[]op.Write{clientLock("l", 1000), op.Expire{Key: key, TTL: hour}}, "lock"},
		"renewed by a set":     {[]op.Write{clientLock("l", 1000), op.Set{Key: key, Value: []byte("a token"), TTL: hour}}, "lock"},
		"keeping its end":      {[]op.Write{clientLock("l", 1000), op.Set{Key: key, Value: []byte("x"), KeepTTL: true, KeepProtection: true}}, "lock"},
		"counted up":           {[]op.Write{op.Set{Key: key, Value: []byte("1"), TTL: 9, Lock: true}, op.Add{Key: key, Delta: 99}}, ""},
		"kept for ever":        {[]op.Write{clientLock("l", 1000), op.Expire{Key: key}}, "sticky"},
		"replaced by a value":  {[]op.Write{clientLock("l", 1000), Set("l", "v")}, "sticky"},
		"made long":            {[]op.Write{clientLock("l", 1000), op.Splice{Key: key, At: op.AtEnd, Part: make([]byte, 200), Max: 1000}}, "sticky"},
		"in a transaction":     {[]op.Write{txnop.Txn{Then: []op.Op{clientLock("l", 1000)}}}, "lock"},
		"over several groups":  {[]op.Write{txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{clientLock("l", 1000)}}, txnop.Finish{Attempt: AttemptOf(1, 1), Commit: true}}, "lock"},
		"given back":           {[]op.Write{clientLock("l", 1000), op.Delete{Key: key}, Set("l", "v")}, ""},
		"protected by another": {[]op.Write{clientLock("l", 1000), op.Set{Key: key, Protect: true}}, "protected"},
	} {
		f := Limited(1 << 20)
		for _, o := range test.steps {
			if res := Do(t, f, 1000, o)[0]; res.Err != nil {
				t.Fatal(name, res.Err)
			}
		}
		f = Restored(t, Persist(t, TakeSnapshot(t, f)))
		rec, got := op.Record{}, ""
		switch rec, _ = f.State().Lookup(key); {
		case rec.Lock:
			got = "lock"
		case rec.Protected:
			got = "protected"
		case rec.Sticky:
			got = "sticky"
		}
		if bytes := f.State().Records().Census().Rationed().Locks; got != test.want || (bytes > 0) != (got == "lock") {
			t.Errorf("%s: %q, and %d bytes of locks; want %q", name, got, bytes, test.want)
		}
	}
}

// TestASweepEvictsAFormerLock that has lost its protection while the group was over its limit.
func TestASweepEvictsAFormerLock(t *testing.T) {
	t.Parallel()
	f := Limited(20_000)
	Do(t, f, 1000, clientLock("lock", 10_000), groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 10, Epoch: 1})})
	if !Get(f, "lock", 1000).Found || f.Usage().SweepDue(1000) {
		t.Fatal("a lower limit takes a lock")
	}
	if Do(t, f, 1000, op.Expire{Key: []byte("lock")}); !f.Usage().SweepDue(1000) {
		t.Error("no sweep is due")
	}
	if Do(t, f, 1000, groupop.Sweep{Limit: 1}); f.Stats().Bytes != 0 {
		t.Errorf("%d bytes are left", f.Stats().Bytes)
	}
}

// TestALockInTwoStepsKeepsItsRoom: others use up the share of locks between SETNX and EXPIRE.
func TestALockInTwoStepsKeepsItsRoom(t *testing.T) {
	t.Parallel()
	end := op.Expire{Key: []byte("two steps"), TTL: 50_000, Lock: true}
	for _, second := range [][]op.Write{
		{end},
		{txnop.Txn{Then: []op.Op{end, Set("k", "v")}}},
		{txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{end}}, txnop.Finish{Attempt: AttemptOf(1, 1), Commit: true}},
	} {
		for _, corrected := range []bool{false, true} {
			f := Configured(t, 20_000, corrected)
			Do(t, f, 1000, clientLock("two steps", 0))
			for i := range 1000 {
				Do(t, f, 1000, clientLock(fmt.Sprint(i), 10_000))
			}
			if res := Do(t, f, 1000, txnop.Txn{Then: []op.Op{end, clientLock("a new one", 1000)}})[0]; !res.Err.Is(op.ErrOutOfMemory) {
				t.Errorf("a new lock takes of the reserve: %+v", res)
			}
			for _, o := range second {
				if res := Do(t, f, 1000, o)[0]; res.Err != nil {
					t.Fatal(res.Err)
				}
			}
			for i := range 1000 {
				Do(t, f, 1000, op.Set{Key: fmt.Append(nil, "sticky", i), Sticky: true})
			}
			if held := Get(f, "two steps", 1000).Found; held != corrected {
				t.Errorf("by %T, corrected %v: the lock is held: %v", second[0], corrected, held)
			}
		}
	}
}

// TestValuesThatGetTheirEndMuchLaterLeaveRoom: a program fills a group with SETNX, and only then sends EXPIRE for all keys.
func TestValuesThatGetTheirEndMuchLaterLeaveRoom(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	f := Configured(t, limit, true)
	for i := range 1000 {
		Do(t, f, 1000, clientLock(fmt.Sprint(i), 0))
	}
	for i := range 1000 {
		Do(t, f, 1000, op.Expire{Key: fmt.Append(nil, i), TTL: 50_000, Lock: true})
	}
	if held := f.State().Records().Census().Rationed().Locks; held > limit/2 || held < limit/3 {
		t.Errorf("%d bytes of locks of %d, want nearly half", held, limit)
	}
}
