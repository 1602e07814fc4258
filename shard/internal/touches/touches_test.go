package touches

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/cachetrace"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
)

const valueBytes = 100

func keyOf(n int) []byte { return fmt.Appendf(nil, "%08d", n) }

func bytesOf(keys int) int64 { return int64(keys) * lru.Cost(len(keyOf(0)), valueBytes) }

func span(from, to int) (keys []int) {
	for key := from; key < to; key++ {
		keys = append(keys, key)
	}
	return keys
}

// leader is a replica whose time passes only with reads.
type leader struct {
	Collector
	touches  int
	lap      Lap
	now      time.Time
	readTime time.Duration
}

func newLeader(capacity int) *leader {
	fsm := raftfsm.New(raftfsm.Config{Settings: op.GroupSettings{MaxBytes: bytesOf(capacity)}})
	return &leader{Collector: Collector{FSM: fsm}, lap: Lap{FSM: fsm}}
}

func (l *leader) write(ops ...op.Op) {
	var entry op.EntryBuilder
	for _, o := range ops {
		entry.Add(op.AppendCommand(nil, op.Command{Op: o}))
	}
	for _, keys := range l.BeforeEntry(entry.Size()) {
		l.touches += len(keys)
		l.apply(new(op.EntryBuilder).Build(1, keys))
	}
	l.apply(entry.Build(1, nil))
}

func (l *leader) apply(entry []byte) {
	_ = l.FSM.Apply(&raft.Log{Index: l.FSM.Applied() + 1, Type: raft.LogCommand, Data: entry}).([]op.Result)
}

func (l *leader) Set(keys []int) {
	for part := range slices.Chunk(keys, 1000) {
		var sets []op.Op
		for _, key := range part {
			sets = append(sets, op.Set{Key: keyOf(key), Value: make([]byte, valueBytes)})
		}
		l.write(sets...)
	}
}

func (l *leader) Get(keys []int) (hits []bool) {
	for _, key := range keys {
		res, _ := l.FSM.Reads().ReadInto(nil, op.Get{Key: keyOf(key)}, 1, func([]byte) {})
		hits = append(hits, res.Found)
	}
	l.now = l.now.Add(time.Duration(len(keys)) * l.readTime)
	if due := l.lap.Next(l.now, true); len(due) > 0 {
		l.Queue(due)
		l.write()
	}
	return hits
}

func (l *leader) misses(keys []int) int {
	return len(slices.DeleteFunc(l.Get(keys), func(hit bool) bool { return hit }))
}

func TestTheHitRateIsThatOfAnExactLRU(t *testing.T) {
	t.Parallel()
	const capacity, length = 4000, 48_000
	for _, trace := range cachetrace.All(1, capacity, length) {
		for _, pipeline := range []int{1, 1000} {
			l := newLeader(capacity)
			if trace.Name == "reads" { // the others must pass without the laps that time drives
				l.readTime = 20 * time.Microsecond
			}
			got := trace.Replay(l, pipeline)
			want := trace.Replay(cachetrace.ExactLRU(capacity), pipeline)
			t.Logf("%s, pipeline %d: %.2f %%, exact %.2f %%, %.2f touches per read", trace.Name, pipeline, got, want, float64(l.touches)/length)
			if got < want-0.5 {
				t.Error("that is over half a point lower")
			}
		}
	}
}

func TestKeysThatWereReadOutliveTheOthers(t *testing.T) {
	t.Parallel()
	shrink := func(o op.Op) func(*leader) {
		return func(l *leader) {
			l.BeginShrink()
			l.write(o)
			l.EndShrink()
			for range 20 {
				l.write(groupop.Sweep{Limit: 512})
			}
		}
	}
	for cause, evict := range map[string]func(*leader){
		"new keys":      func(l *leader) { l.Set(span(20_000, 30_000)) },
		"a long value":  func(l *leader) { l.write(op.Set{Key: []byte("long"), Value: make([]byte, 1<<20)}) },
		"a lower limit": shrink(groupop.Configure{Settings: op.GroupSettings{MaxBytes: bytesOf(10_000)}}),
		"a loan":        shrink(groupop.Evict{Keep: bytesOf(10_000)}),
	} {
		l := newLeader(21_000)
		l.Set(span(0, 20_000))
		l.Get(span(0, 9000))
		evict(l)
		if read, unread := l.misses(span(0, 9000)), l.misses(span(9000, 20_000)); read > 0 || unread < 4000 {
			t.Errorf("%s: %d keys are evicted that were read, and %d others", cause, read, unread)
		}
	}
}

func TestAFollowerReportsEachReadOnceUntilItRepeats(t *testing.T) {
	t.Parallel()
	l := newLeader(1_000_000)
	l.Set(span(0, 40_000))
	lap := Lap{FSM: l.FSM}
	now := time.Unix(0, 0)
	reported := func() (count int) {
		for range 50 {
			now = now.Add(time.Second)
			count += len(lap.Next(now, false))
		}
		return count
	}
	for _, want := range []int{30_000, 0} {
		l.Get(span(10_000, 40_000))
		if got := reported(); got != want {
			t.Errorf("%d keys are reported, want %d", got, want)
		}
	}
	l.Set(span(10_000, 11_000))
	for _, key := range span(0, 100) { // others take their positions
		l.write(op.Delete{Key: keyOf(key)})
	}
	l.FSM.Order().RepeatReads()
	if got := reported(); got != 29_000 {
		t.Errorf("%d keys are repeated, want the 29000 that have not moved", got)
	}
	if keys := FinalLap(l.FSM).Next(now, true); len(keys) > 0 || l.touches > 0 {
		t.Error("a nearly empty cache logs touches")
	}
}

func TestReadsAloneStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	const steps, step = 300, 10 * time.Millisecond
	l := newLeader(3000)
	l.Set(span(0, 2000))
	l.write()
	l.readTime = step / 2000
	for range steps {
		l.Get(span(0, 2000))
	}
	if most := leastBudget + int(leastBudget*steps*step/refillTime) + maxKeys; l.touches < leastBudget || l.touches > most {
		t.Errorf("%d touches, want %d to %d", l.touches, leastBudget, most)
	}
}

func TestAListIsBoundedInKeysAndBytes(t *testing.T) {
	t.Parallel()
	for length, want := range map[int]int{8: maxKeys, op.MaxLongKey: maxBytes / op.MaxLongKey} {
		list := List{MaxParts: 2}
		for range 3 * want {
			list.Add(make([]byte, length))
		}
		if len(list.Parts) != 2 || len(list.Parts[0]) != want || len(list.Parts[1]) != want {
			t.Errorf("keys of %d bytes: %d parts of %d, want 2 of %d", length, len(list.Parts), len(list.Parts[0]), want)
		}
	}
}
