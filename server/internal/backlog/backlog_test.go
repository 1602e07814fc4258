package backlog

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/placement"
)

func TestATableKeepsTroubledNamesAndAllSums(t *testing.T) {
	table := Table{{Of: "dead"}: {Failed: 1}, {Of: "old"}: {Oldest: time.Hour}}
	for i := range 5000 {
		table.add(Name{Of: strconv.Itoa(i)}, Counts{Waiting: 1})
	}
	table.trim(2)
	if len(table) != 3 || table[Name{}] != (Counts{Waiting: 5000}) {
		t.Errorf("got %v, want dead, old, and a rest of 5000", table)
	}
}

func TestAConsumerHasWholePartsAheadThatItHasNotBegun(t *testing.T) {
	all, r := outboxes{}, newReport()
	all.add("o.aside", outboxop.EventBacklog{Events: 1, Age: 5}, nil)
	all.add("o.aside", outboxop.EventBacklog{Events: 50, Age: 9}, map[string]outboxop.EventBacklog{"g": {Events: 10, Age: 1}})
	all.add("o.aside", outboxop.EventBacklog{Events: 100, Dropped: 2}, nil)
	all.moveTo(r)
	if got, want := r.Consumers[Name{"o.aside", "g"}], (Counts{Waiting: 111, Failed: 2, Oldest: 5 * time.Millisecond}); got != want {
		t.Errorf("consumer: %+v, want %+v", got, want)
	}
	if got := r.Outboxes[Name{Of: "o.aside"}].Failed; got != 111 {
		t.Errorf("%d dead letters, want 111", got)
	}
}

type hangingReplicas struct{ calls int }

func (h *hangingReplicas) View(ctx context.Context, _ uint64, _ []byte, _ uint64, _ int64, _ func(op.GroupView)) bool {
	h.calls++
	<-ctx.Done()
	return false
}

func TestReportsHaveTheLastFiguresOfTheirGroupsWhileASurveyHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		replicas := new(hangingReplicas)
		m := NewMonitor(Config{Replicas: replicas, Map: func() placement.Map { return placement.Map{} }, Clock: func() int64 { return 0 }})
		last := measured{Report{Queues: Table{{Of: "q"}: {Waiting: 1}}}, time.Now()}
		m.byGroup = map[uint64]measured{0: last, 1: last}
		for range 3 {
			if r := m.Report([]uint64{0}); r.Queues[Name{Of: "q"}].Waiting != 1 || r.Age == 0 {
				t.Errorf("got %+v, want one job, and an age", r)
			}
		}
		if m.Close(); replicas.calls != 1 {
			t.Errorf("%d surveys ran, want 1", replicas.calls)
		}
	})
}
