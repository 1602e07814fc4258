package batch

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// instantReplica commits every entry at once.
type instantReplica struct{ results []op.Result }

func (r *instantReplica) Propose(entry []byte, then func(consensus.Result)) {
	e, err := opcodec.DecodeEntry(entry)
	if err != nil {
		panic(err)
	}
	go then(consensus.Result{Index: 1, Answer: r.results[:e.Len()]})
}

// countdown is told of an answer.
type countdown struct{ sync.WaitGroup }

func (c *countdown) Reply(op.Result) { c.Done() }

// BenchmarkBatcher has so many writers write at once, each as soon as all have their answers, to a Raft that commits
// at once: what remains is the way through batch and group commit.
func BenchmarkBatcher(b *testing.B) {
	command := commandOf(op.Set{Key: []byte("bench:123456"), Value: make([]byte, 128)})
	for _, writers := range []int{1, 64, 256, 1024} {
		b.Run(fmt.Sprintf("writers=%d", writers), func(b *testing.B) {
			f := NewFlusher()
			ctx, stop := context.WithCancel(context.Background())
			var flushing sync.WaitGroup
			flushing.Go(func() { f.Run(ctx) })
			defer flushing.Wait()
			defer stop()
			batches := New(f, &instantReplica{make([]op.Result, entryOps)}, func() int64 { return 1 }, func(int64, int) [][]byte { return nil }, Failure)
			defer batches.Close()
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				var answers countdown
				answers.Add(writers)
				for range writers {
					batches.Add(command, nil, &answers)
				}
				answers.Wait()
				n += writers
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n), "ns/write")
		})
	}
}
