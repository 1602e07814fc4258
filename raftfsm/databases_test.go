package raftfsm

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestKeysAreCountedByDatabase(t *testing.T) {
	t.Parallel()
	f := limited(1 << 20)
	for _, key := range []string{"a", "@db", "@db1", "@db0:a", "@db01:a", "@db16:a", "@db1:", "@db1:a", "@db1:a", "@db9:a", "@db10:a", "@db15:@db2:a"} {
		do(t, f, 1000, set(key, "v"))
	}
	do(t, f, 1000, op.Expire{Key: []byte("@db1:a"), TTL: 5000}, op.Delete{Key: []byte("@db9:a")})
	want := op.DatabaseCounts{0: {Keys: 6}, 1: {Keys: 2, Expiring: 1}, 10: {Keys: 1}, 15: {Keys: 1}}
	for name, f := range map[string]*FSM{"as applied": f, "from a snapshot": restored(t, persist(t, takeSnapshot(t, f)))} {
		if got := f.Stats().Databases; got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestSumOfDeadlinesDoesNotOverflow(t *testing.T) {
	t.Parallel()
	const deadline = 1 << 62
	var sum, flushed deadlineSum
	for range 9 {
		sum.add(deadline)
	}
	sum.add(-deadline)
	flushed.add(deadline)
	if got := sum.minus(flushed).mean(7); got != deadline {
		t.Errorf("the mean is %d, want %d", got, int64(deadline))
	}
}
