package records_test

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

const (
	trueTime = 1_800_000_000_000
	oneYear  = 365 * 24 * 3600 * 1000
)

func elementIn(format string, args ...any) op.Element {
	words := bytes.Fields(fmt.Appendf(nil, format, args...))
	return op.Element{Name: words[0], Key: words[1], Args: words[2:]}
}

// timedState has all that stores a time, with a group time that is so far ahead. Wall time and log time are the same for all.
func timedState(t *testing.T, ahead int64) *raftfsm.FSM {
	f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(1 << 30)})
	Do(t, f, trueTime+ahead, groupop.SetClock{WallOffset: -ahead, LogOffset: oneYear - ahead})
	name := []byte("name")
	writes := []op.Write{
		lockop.Lead{}, op.OpenSession{TTL: 60_000}, Set("lasting", "v"), op.Set{Key: name, TTL: 5000},
		lockop.Acquire{Name: name, Units: 1, Of: 1, TTL: 5000}, lockop.Take{Name: name, Units: 9, Interval: 1e6, Burst: 10}, Emit("k", name, 60_000),
		outboxop.TakeEvents{Outbox: Orders, Group: name, Parts: []outboxop.EventReader{{OnSlot: op.XXHash.SlotOf([]byte("k")), Lease: 5000}}},
		elementIn("rpush list a b"), op.Expire{Key: []byte("list"), TTL: 60_000},
		op.Pop{Element: elementIn("lpop list"), Delivery: make([]byte, op.DeliverySize)},
		elementIn("hset small a 1"), elementIn("xgroup|create stream g 0 mkstream"),
		QueueCommand("schedule", name, name, (&collection.Job{Due: trueTime + 2000}).Append(nil)),
	}
	for i := range int64(700) {
		job := collection.Job{Body: name, Due: trueTime + i%2*i*10, Order: fmt.Append(nil, i%500)}
		writes = append(writes, elementIn("hset hash f%d v", i), elementIn("hpexpire hash %d fields 1 f%d", 1000+10*i, i),
			elementIn("xadd stream * f v"), QueueCommand("push", collection.PushArgs(0), job.Append(nil)))
	}
	writes = append(writes, op.Expire{Key: []byte("hash"), TTL: 90_000}, elementIn("xreadgroup stream g ann >"),
		QueueCommand("claim", collection.ClaimArgs(50, 5000), name))
	for i, res := range Do(t, f, trueTime+oneYear, writes...) {
		if res.Err != nil || res.Unmet {
			t.Fatalf("%s: %+v", writes[i].Code(), res)
		}
	}
	return f
}

// timedAnswers lets time pass, and returns what clients see meanwhile, without versions and tokens of jobs.
func timedAnswers(t *testing.T, f *raftfsm.FSM) (answers []any) {
	name := []byte("name")
	reads := []op.Read{
		op.Stat{Key: name}, lockop.ShowLock{Name: name}, op.AwaitJob{Name: []byte("q")},
		outboxop.ReadEvents{Outbox: Orders, Group: name, Last: op.Slots - 1, Limit: 9}, outboxop.ShowOutbox{Outbox: Orders, Last: op.Slots - 1},
		op.Elements(elementIn("hash|ends hash")), op.Elements(elementIn("stream|pairs stream")), op.Elements(QueueCommand("status")),
		op.Elements(QueueCommand("jobs", []byte("d"), nil, []byte("999"))), op.Elements(QueueCommand("jobs", []byte("o"), nil, []byte("999"))),
	}
	for _, later := range []int64{0, 4999, 5000, 9000, 60_000} {
		now := trueTime + oneYear + later
		results := Do(t, f, now, QueueCommand("claim", collection.ClaimArgs(999, 90_000), name),
			lockop.Take{Name: name, Units: 5, Interval: 1e6, Burst: 10}, elementIn("xadd stream * f v"), groupop.Sweep{Limit: 999})
		claimed, _ := results[0].Elements()
		for _, encoded := range claimed.List {
			j, _ := collection.ReadJob(encoded)
			answers = append(answers, [...]int64{int64(j.Number), j.Due, j.Fires, j.Pushed()})
		}
		answers = append(answers, Read(f, op.Stat{Key: []byte("hash")}, 0, nil).TTL) // its size depends on the pages
		results = results[1:3]
		for _, o := range reads {
			results = append(results, Read(f, o, 0, nil))
		}
		for _, res := range results {
			res.Version = 0
			res.Index = 0
			if a, _ := res.Elements(); a.Shape == collection.Values {
				res.Value = nil // a cursor
			}
			answers = append(answers, res)
		}
		answers = append(answers, f.State().Sessions().Len(), f.Txns().Undelivered(0, 9, func(op.DeliverySource) bool { return false }))
	}
	return answers
}

func TestOffsetsAndSetBacksChangeNoAnswer(t *testing.T) {
	want := timedAnswers(t, timedState(t, 0))
	setBack := timedState(t, oneYear)
	replica := Restored(t, Persist(t, TakeSnapshot(t, setBack)))
	o := groupop.SetClock{LogOffset: oneYear, SetBack: oneYear}
	for _, f := range []*raftfsm.FSM{setBack, replica} {
		Do(t, f, trueTime+oneYear, o, o) // two leaders may propose it
	}
	if setBack.Mark() != replica.Mark() || setBack.Time() != trueTime {
		t.Errorf("the replicas are at %v and %v, at the time %d", setBack.Mark(), replica.Mark(), setBack.Time())
	}
	restarted := Restored(t, Persist(t, TakeSnapshot(t, replica)))
	for name, f := range map[string]*raftfsm.FSM{"ahead": timedState(t, oneYear), "behind": timedState(t, -oneYear), "set back": setBack, "restarted": restarted} {
		for i, got := range timedAnswers(t, f) {
			if !reflect.DeepEqual(got, want[i]) {
				t.Fatalf("%s, answer %d: got %.300s, want %.300s", name, i, fmt.Sprint(got), fmt.Sprint(want[i]))
			}
		}
	}
}

func TestASetBackKeepsTheOutcomesOfTransactions(t *testing.T) {
	f := NewFSM()
	decide := func(id byte, deadline int64) txnop.Decide {
		o := txnop.Decide{Attempt: AttemptOf(id, 1), Commit: true, Ops: []op.Op{Add("n")}}
		o.Attempt.Deadline = deadline
		return o
	}
	const now = trueTime + oneYear
	committed, late, prepared := decide(1, now+1), decide(2, trueTime+op.TxnPatience), decide(3, now+1).Attempt
	setBack := groupop.SetClock{LogOffset: oneYear, SetBack: oneYear}
	Do(t, f, now, committed, late, txnop.Prepare{Attempt: prepared, Ops: []op.Op{Add("other")}}, setBack)
	if f.Time() != now {
		t.Error("the time was set back under a prepared transaction")
	}
	Do(t, f, now, txnop.Finish{Attempt: prepared}, setBack)
	f = Restored(t, Persist(t, TakeSnapshot(t, f)))
	res := Do(t, f, now, committed, late, Add("n"))
	if res[0].Number != int64(op.Committed) || res[1].Number != int64(op.Aborted) || res[2].Number != 2 {
		t.Errorf("got %+v; want the same outcomes again, without effects", res)
	}
	res = Do(t, f, now+60_000, decide(4, trueTime+60_001))
	if res[0].Number != int64(op.Committed) {
		t.Errorf("a minute later, a transaction gets %+v", res[0])
	}
}
