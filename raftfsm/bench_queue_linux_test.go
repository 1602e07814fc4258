package raftfsm_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

var waitingJobs = flag.Int("waiting", 100_000, "the jobs that wait in BenchmarkQueue")

// BenchmarkQueue measures what a job costs each replica, from the push to the end, while others wait. A claim settles the jobs before, as a busy
// worker does. -waiting 10000000 needs 4 GB of memory.
func BenchmarkQueue(b *testing.B) {
	for _, waiting := range []int{10, *waitingJobs} {
		f := Limited(1 << 40)
		few := min(waiting, 1000)
		for n := 0; n < waiting; n += few {
			Do(b, f, 1000, pushJobs(few))
		}
		for _, batch := range []int{1, 32} {
			b.Run(fmt.Sprintf("waiting=%d/batch=%d", waiting, batch), func(b *testing.B) { benchmarkJobs(b, f, batch) })
		}
	}
}

func pushJobs(n int) op.Write {
	j := collection.Job{Body: make([]byte, 100), Most: 20}
	args := [][]byte{collection.PushArgs(0)}
	for range n {
		args = append(args, j.Append(nil))
	}
	return QueueCommand("push", args...)
}

func benchmarkJobs(b *testing.B, f *raftfsm.FSM, batch int) {
	push, claim := pushJobs(batch), [][]byte{collection.ClaimArgs(uint64(batch), 30_000), []byte("w")}
	began, jobs := cpuNanos(b), 0
	for b.Loop() {
		jobs += batch
		results := Do(b, f, 1000, push, QueueCommand("claim", claim...))
		a, _ := results[1].Elements()
		claim = claim[:2:2]
		for _, encoded := range a.List {
			job, _ := collection.ReadJob(encoded)
			o := collection.Outcome{Number: job.Number, Token: job.Token, Step: collection.StepDone}
			claim = append(claim, o.Append(nil))
		}
	}
	b.ReportMetric(float64(cpuNanos(b)-began)/float64(jobs), "cpu-ns/job")
}
