package reconcile_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
)

func TestDifferencesOfTheLargestValuesBecomeJobs(t *testing.T) {
	t.Parallel()
	_, c := newCluster(t)
	q, value := queue.New(c, "differences"), make([]byte, op.DefaultMaxValue)
	const n = 20
	opened, err := reconcile.Open(t.Context(), q, "night", "", func(yield func(reconcile.Difference, error) bool) {
		for i := range n {
			if !yield(reconcile.Difference{Key: strconv.Itoa(i), Kind: reconcile.MissingThere, Here: value}, nil) {
				return
			}
		}
	}, func(reconcile.Difference) error { return nil })
	if err != nil || opened != n {
		t.Fatalf("%d jobs, %v, want %d", opened, err, n)
	}
	jobs, err := q.Claim(t.Context(), 1, time.Hour, "ann")
	if err != nil {
		t.Fatal(err)
	}
	if j, ok := reconcile.ReadJob(jobs[0].Body); !ok || !j.Cut || j.Difference.There != nil {
		t.Errorf("the job is %.200s, want one that says that its value is cut", jobs[0].Body)
	}
}
