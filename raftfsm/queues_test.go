package raftfsm_test

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// modelQueue is a queue in plain Go: a list of jobs, which is searched for everything.
type modelQueue struct {
	jobs  []*collection.Job // by number
	turns map[string]uint64 // of order keys: the job whose turn it is
	now   int64
}

func (q *modelQueue) clone() *modelQueue {
	c := &modelQueue{turns: maps.Clone(q.turns), now: q.now}
	for _, j := range q.jobs {
		again := *j
		c.jobs = append(c.jobs, &again)
	}
	return c
}

func (q *modelQueue) find(is func(*collection.Job) bool) *collection.Job {
	if i := slices.IndexFunc(q.jobs, is); i >= 0 {
		return q.jobs[i]
	}
	return nil
}

func (q *modelQueue) begin(j *collection.Job) {
	first, taken := q.turns[string(j.Order)]
	switch {
	case len(j.Order) > 0 && taken && first != j.Number:
		j.State = collection.JobBehind
		return
	case len(j.Order) > 0:
		q.turns[string(j.Order)] = j.Number
	}
	if j.State = collection.JobReady; j.Due > q.now {
		j.State = collection.JobDelayed
	}
}

// leave ends the turn of a job, which is done or dead, or is to be removed.
func (q *modelQueue) leave(j *collection.Job, to collection.JobState) {
	if j.State = to; to == 0 {
		q.jobs = slices.DeleteFunc(q.jobs, func(other *collection.Job) bool { return other == j })
	}
	if len(j.Order) == 0 || q.turns[string(j.Order)] != j.Number {
		return
	}
	delete(q.turns, string(j.Order))
	if next := q.find(func(other *collection.Job) bool {
		return other.State == collection.JobBehind && bytes.Equal(other.Order, j.Order)
	}); next != nil {
		q.begin(next)
	}
}

func (q *modelQueue) claim(n int, lease int64) (claimed []*collection.Job) {
	for _, j := range slices.Clone(q.jobs) {
		switch due := j.Due <= q.now; {
		case due && j.State == collection.JobDone:
			q.leave(j, 0)
		case due && j.State == collection.JobClaimed && j.Most > 0 && j.Attempts >= j.Most:
			q.leave(j, collection.JobDead)
		case due && (j.State == collection.JobClaimed || j.State == collection.JobDelayed):
			j.State = collection.JobReady
		}
	}
	ready := slices.DeleteFunc(slices.Clone(q.jobs), func(j *collection.Job) bool { return j.State != collection.JobReady })
	slices.SortStableFunc(ready, func(a, b *collection.Job) int { return cmp.Compare(b.Priority, a.Priority) })
	for _, j := range ready[:min(n, len(ready))] {
		j.State, j.Attempts, j.Due = collection.JobClaimed, j.Attempts+1, q.now+lease
		claimed = append(claimed, j)
	}
	return claimed
}

func (q *modelQueue) settle(o collection.Outcome) bool {
	j := q.find(func(j *collection.Job) bool { return j.Number == o.Number && j.Token == o.Token && o.Token > 0 })
	switch {
	case j == nil:
		return false
	case j.State == collection.JobDead && len(j.Order) > 0:
		return o.Step == collection.StepDead
	case o.Step == collection.StepDone && j.State == collection.JobDone:
	case o.Step == collection.StepDone && j.Keep > 0:
		j.Due = q.now + j.Keep
		q.leave(j, collection.JobDone)
	case o.Step == collection.StepDone:
		q.leave(j, 0)
	case j.State == collection.JobDead:
		return o.Step == collection.StepDead
	case j.State == collection.JobDone, j.State == collection.JobBehind:
		return false
	case o.Step == collection.StepDead, o.Step == collection.StepAgain && o.Next == nil && j.Most > 0 && j.Attempts >= j.Most:
		q.leave(j, collection.JobDead)
	case o.Step == collection.StepAgain:
		if j.State, j.Due = collection.JobReady, q.now+o.After; o.After > 0 {
			j.State = collection.JobDelayed
		}
		if o.Next != nil {
			j.Body, j.Attempts = o.Next, 0
		}
	case o.Step == collection.StepExtend:
		j.State, j.Due = collection.JobClaimed, q.now+o.After
	case j.State == collection.JobClaimed:
		j.State, j.Attempts = collection.JobReady, j.Attempts-1
	}
	return true
}

func (q *modelQueue) push(j collection.Job) (number uint64, known bool) {
	if old := q.find(func(other *collection.Job) bool { return len(j.ID) > 0 && bytes.Equal(other.ID, j.ID) }); old != nil {
		return old.Number, true
	}
	j.Due = max(j.Due, q.now+j.Delay)
	q.jobs = append(q.jobs, &j)
	q.begin(&j)
	return 0, false
}

func (q *modelQueue) status() (s collection.QueueStatus) {
	counts := map[collection.JobState]*int{
		collection.JobReady: &s.Ready, collection.JobDelayed: &s.Delayed, collection.JobClaimed: &s.Claimed, collection.JobBehind: &s.Behind,
		collection.JobDead: &s.Dead, collection.JobDone: &s.Done,
	}
	for _, j := range q.jobs {
		*counts[j.State]++
	}
	return s
}

func anyJob(t *rapid.T) collection.Job {
	text := func(name string, all ...string) []byte { return []byte(rapid.SampledFrom(all).Draw(t, name)) }
	return collection.Job{
		Body: bytes.Repeat([]byte("b"), rapid.SampledFrom([]int{0, 5, 1000}).Draw(t, "body")), ID: text("id", "", "", "x", "y"),
		Order: text("order", "", "a", "a", "b"), Priority: rapid.Int64Range(-1, 1).Draw(t, "priority"),
		Delay: rapid.SampledFrom([]int64{0, 0, 100}).Draw(t, "delay"), Most: rapid.Int64Range(0, 3).Draw(t, "attempts"),
		Keep: rapid.SampledFrom([]int64{0, 0, 200}).Draw(t, "keep"),
	}
}

// TestQueuesAreThoseOfTheModel pushes, claims and settles jobs, while leases end, snapshots are restored, and transactions over several
// groups are prepared. Outcomes come from workers that have a job, and from those that have lost it.
func TestQueuesAreThoseOfTheModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f, q := Limited(1<<30), &modelQueue{turns: map[string]uint64{}, now: 1000}
		var last, attempts uint64
		var had []collection.Outcome // number and token of each claim
		step := func(o op.Write) op.Result {
			res := Do(t, f, q.now, o)[0]
			if res.Err != nil {
				t.Fatal(res.Err)
			}
			return res
		}
		outcome := func(t *rapid.T) collection.Outcome {
			o := rapid.SampledFrom(had).Draw(t, "claim")
			o.Step = collection.JobStep(rapid.IntRange(1, 5).Draw(t, "step"))
			if o.Step == collection.StepExtend || o.Step == collection.StepAgain {
				o.After = rapid.SampledFrom([]int64{0, 150}).Draw(t, "after")
			}
			if o.Step == collection.StepAgain && rapid.Bool().Draw(t, "next") {
				o.Next = bytes.Repeat([]byte("n"), rapid.SampledFrom([]int{0, 900}).Draw(t, "size"))
			}
			return o
		}
		// pushed checks an answer to a push, and gives the new job of the model its number.
		pushed := func(t *rapid.T, q *modelQueue, list [][]byte, known uint64, existed bool) {
			number, _ := strconv.ParseInt(string(list[0]), 10, 64)
			if existed {
				if number != -int64(known) {
					t.Fatalf("the job with this id is %d, want %d", number, known)
				}
				return
			}
			if uint64(number) <= last {
				t.Fatalf("job %d after %d", number, last)
			}
			last = uint64(number)
			j := q.jobs[len(q.jobs)-1]
			if j.Number = last; q.turns[string(j.Order)] == 0 && len(j.Order) > 0 {
				q.turns[string(j.Order)] = last
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				if len(q.jobs) > 12 { // a claim judges 16 jobs at least
					return
				}
				j := anyJob(t)
				res := step(QueueCommand("push", collection.PushArgs(0), j.Append(nil)))
				a, _ := res.Elements()
				known, existed := q.push(j)
				pushed(t, q, a.List, known, existed)
			},
			"claim": func(t *rapid.T) {
				n, lease := rapid.IntRange(0, 3).Draw(t, "jobs"), rapid.Int64Range(50, 300).Draw(t, "lease")
				args := [][]byte{collection.ClaimArgs(uint64(n), lease), []byte("w")}
				var settled []byte
				if len(had) > 0 && rapid.Bool().Draw(t, "settle") {
					if o := outcome(t); !o.Grows() {
						args = append(args, o.Append(nil))
						settled = []byte{0}
						if q.settle(o) {
							settled[0] = 1
						}
					}
				}
				a, _ := new(op.Result), 0
				*a = step(QueueCommand("claim", args...))
				answer, _ := a.Elements()
				want := q.claim(n, lease)
				if len(answer.List) != len(want) || !bytes.Equal(answer.Value, settled) {
					t.Fatalf("claimed %d jobs, settled %v; want %d, %v", len(answer.List), answer.Value, len(want), settled)
				}
				for i, encoded := range answer.List {
					got, err := collection.ReadJob(bytes.Clone(encoded))
					if err != nil || got.Number != want[i].Number || got.Attempts != want[i].Attempts || !bytes.Equal(got.Body, want[i].Body) || got.Token <= want[i].Token {
						t.Fatalf("claimed %+v, %v; want %+v with a higher token", got, err, want[i])
					}
					want[i].Token = got.Token
					had = append(had, collection.Outcome{Number: got.Number, Token: got.Token})
				}
			},
			"settle": func(t *rapid.T) {
				if len(had) > 0 {
					o := outcome(t)
					want := int64(0)
					if q.settle(o) {
						want = 1
					}
					if res := step(QueueCommand("save", collection.SettleArgs(false), o.Append(nil))); res.Number != want {
						t.Fatalf("outcome %+v counts: %d, want %d", o, res.Number, want)
					}
				}
			},
			"retry": func(t *rapid.T) {
				step(QueueCommand("retry"))
				for _, j := range q.jobs {
					if j.State == collection.JobDead {
						j.Attempts, j.Due = 0, 0
						q.begin(j)
					}
				}
			},
			"time": func(*rapid.T) { q.now += 60 },
			"restore": func(t *rapid.T) {
				f = Restored(t, Persist(t, TakeSnapshot(t, f)))
			},
			"transaction": func(t *rapid.T) {
				if len(had) == 0 || len(q.jobs) > 12 {
					return
				}
				attempts++
				a := AttemptOf(1, attempts)
				a.Deadline = q.now + TxnDeadline
				o, j := outcome(t), anyJob(t)
				next := q.clone()
				next.turns = maps.Clone(q.turns)
				counts := next.settle(o)
				ops := []op.Op{QueueCommand("save", collection.SettleArgs(true), o.Append(nil)), QueueCommand("push", collection.PushArgs(0), j.Append(nil))}
				res := Do(t, f, q.now, txnop.Prepare{Attempt: a, Ops: ops})[0]
				if !counts {
					if res.Err == nil || res.Err.Kind != op.KindFenced {
						t.Fatalf("prepared what a worker says of a job that it has lost: %+v", res)
					}
					return
				}
				if res.Err != nil {
					t.Fatal(res.Err)
				}
				answer, _ := res.Results[1].Elements()
				known, existed := next.push(j)
				pushed(t, next, answer.List, known, existed)
				q.now += 70
				commit := rapid.Bool().Draw(t, "commit")
				step(txnop.Finish{Attempt: a, OnSlot: op.XXHash.SlotOf([]byte("q")), Commit: commit})
				if commit {
					next.now = q.now
					q = next
				}
			},
			"": func(t *rapid.T) {
				a := Read(f, op.Elements(QueueCommand("status")), q.now, nil)
				got := collection.ReadStatus(a.Value)
				got.Oldest = 0
				if want := q.status(); got != want {
					t.Fatalf("the queue has %+v, want %+v", got, want)
				}
				Recount(t, f)
			},
		})
	})
}

// TestANewJobWakesThoseWhoWait, and they are told when the next delayed one begins.
func TestANewJobWakesThoseWhoWait(t *testing.T) {
	t.Parallel()
	f, ask, woken := Limited(1<<30), op.AwaitJob{Name: []byte("q"), Wait: 1000}, make(chan bool, 1)
	push := func(now int64, j collection.Job) {
		t.Helper()
		if res := Do(t, f, now, QueueCommand("push", collection.PushArgs(0), j.Append(nil)))[0]; res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if _, most, _, ready := f.Reads().Await(ask, 1000, func() { woken <- true }); ready || most != 0 {
		t.Fatalf("no job: ready %v, look again after %v", ready, most)
	}
	push(1000, collection.Job{Delay: 300})
	if f.State().Records().Observers().Feed().Waits.Len() > 0 {
		t.Fatal("nobody was woken")
	}
	<-woken
	if _, most, cancel, ready := f.Reads().Await(ask, 1100, func() { woken <- true }); ready || most != 200*time.Millisecond {
		t.Fatalf("a delayed job: ready %v, look again after %v; want 200ms", ready, most)
	} else {
		cancel()
	}
	if res, _, _, ready := f.Reads().Await(ask, 1300, nil); !ready || !res.Found {
		t.Fatalf("its time has come: %+v, ready %v", res, ready)
	}
}

// TestADroppedQueueLeavesNothing of its jobs in memory.
func TestADroppedQueueLeavesNothing(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 30)
	push := [][]byte{collection.PushArgs(0)}
	for range 500 {
		j := collection.Job{Body: make([]byte, 400)}
		push = append(push, j.Append(nil))
	}
	Do(t, f, 1000, QueueCommand("push", push...))
	if n := AttachedRecords(f.State()); n < 100 {
		t.Fatalf("500 jobs are in %d records", n)
	}
	if res := Do(t, f, 1000, op.Delete{Key: op.XXHash.QueueKey([]byte("q"))})[0]; !res.Found {
		t.Fatalf("dropped: %+v", res)
	}
	for range 100 {
		Do(t, f, 1000, groupop.Sweep{Limit: 10})
	}
	if n := AttachedRecords(f.State()); n != 0 {
		t.Errorf("%d records are left", n)
	}
}
