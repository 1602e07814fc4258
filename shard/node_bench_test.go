package shard_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

var benchKey = []byte("bench:123456")

// lonePeers is the network of a node without others.
type lonePeers struct{ *peer.Network }

func (lonePeers) Join(string) {}

// startLone returns a node that serves some groups alone, in memory.
func startLone(b *testing.B, groups int) *shard.Node {
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		b.Fatal(err)
	}
	net, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Node: "n1", Incarnation: store.Identity().Incarnation}})
	if err != nil {
		b.Fatal(err)
	}
	n, err := shard.New(shard.Config{ID: "n1", Native: "n1:1", Peer: "n1:2", Store: store, Groups: groups, Replicas: 1, Init: []shard.Member{{ID: "n1", Peer: "n1:2"}}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		for _, err := range []error{n.Close(), net.Close(), store.Close()} {
			if err != nil {
				b.Error(err)
			}
		}
	})
	if err := n.Start(b.Context(), lonePeers{net}, nil); err != nil {
		b.Fatal(err)
	}
	for n.Starting() != nil {
		time.Sleep(10 * time.Millisecond)
	}
	set := op.Set{Key: benchKey}
	for written := false; !written; time.Sleep(time.Millisecond) {
		var answer replies
		answer.Add(1)
		n.Front().Serve(op.Request{Op: set, Raw: op.AppendCommand(nil, op.Command{Op: set})}, &answer)
		answer.Wait()
		written = answer.failed.Load() == nil
	}
	return n
}

// replies waits for answers, and keeps an error.
type replies struct {
	sync.WaitGroup
	failed atomic.Pointer[op.Error]
}

func (r *replies) Reply(res op.Result) {
	if res.Err != nil {
		r.failed.Store(res.Err)
	}
	r.Done()
}

// cpu returns the processor time of this process.
func cpu() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // never fails for oneself
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkNode has so many clients ask at once, each again as soon as all have their answers. It
// covers the whole way through a node: routing, batches, Raft and the state machine. The processor's time
// says more than the time that passes, if the machine has other things to do.
func BenchmarkNode(b *testing.B) {
	set, get := op.Set{Key: benchKey, Value: make([]byte, 128)}, op.Get{Key: benchKey}
	for name, req := range map[string]op.Request{
		"set":          {Op: set, Raw: op.AppendCommand(nil, op.Command{Op: set})},
		"linearizable": {Op: get, Level: op.Linearizable},
	} {
		for _, clients := range []int{1, 64, 256} {
			b.Run(fmt.Sprintf("%s/clients=%d", name, clients), func(b *testing.B) {
				n := startLone(b, 1)
				b.ReportAllocs()
				asked, before := 0, cpu()
				for b.Loop() {
					var answers replies
					answers.Add(clients)
					for range clients {
						n.Front().Serve(req, &answers)
					}
					if answers.Wait(); answers.failed.Load() != nil {
						b.Fatal(answers.failed.Load())
					}
					asked += clients
				}
				b.ReportMetric(float64(cpu()-before)/float64(asked), "cpu-ns/request")
			})
		}
	}
}

// BenchmarkLookUp reads so many keys of four groups together, as they come on a connection, at level Local and at
// level Fresh.
func BenchmarkLookUp(b *testing.B) {
	var keys [16][]byte
	for i := range keys {
		keys[i] = fmt.Append(nil, "key:", i)
	}
	n := startLone(b, 4)
	for name, fresh := range map[string]bool{"local": false, "fresh": true} {
		for _, together := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/together=%d", name, together), func(b *testing.B) {
				asked, answer := make([]op.Lookup, together), func(int, *op.Result) bool { return true }
				read := func() {
					for {
						for i := range asked {
							asked[i] = op.Lookup{Key: keys[i], Slot: op.XXHash.SlotOf(keys[i]), Fresh: fresh}
						}
						if n.Front().LookUp(asked, answer) == together {
							return
						}
						time.Sleep(time.Millisecond) // it has no lease yet
					}
				}
				read()
				b.ReportAllocs()
				before := cpu()
				for b.Loop() {
					read()
				}
				b.ReportMetric(float64(cpu()-before)/float64(b.N*together), "cpu-ns/read")
			})
		}
	}
}

// BenchmarkParallelReaders has a reader of bursts on each processor. Run it with -cpu 1,2,4,8: the time per burst should fall in proportion.
func BenchmarkParallelReaders(b *testing.B) {
	const together = 16
	keys := make([][]byte, 100_000)
	for i := range keys {
		keys[i] = fmt.Append(nil, "key:", i)
	}
	n := startLone(b, 1)
	for some := range slices.Chunk(keys, op.MaxKeys) {
		setAll(b, n, some)
	}
	read := func(turns *testing.PB) {
		asked := make([]op.Lookup, together)
		for turns.Next() {
			for i := range asked {
				key := keys[rand.IntN(len(keys))]
				asked[i] = op.Lookup{Key: key, Slot: op.XXHash.SlotOf(key), Fresh: true}
			}
			lookUpAll(n, asked)
		}
	}
	b.Run("alone", func(b *testing.B) { b.RunParallel(read) })
	b.Run("beside a writer", func(b *testing.B) {
		var writer sync.WaitGroup
		var ended atomic.Bool
		writer.Go(func() {
			for !ended.Load() {
				setAll(b, n, keys[rand.IntN(len(keys)-together):][:together])
			}
		})
		b.RunParallel(read)
		ended.Store(true)
		writer.Wait()
	})
}

func setAll(b *testing.B, n *shard.Node, keys [][]byte) {
	var answers replies
	answers.Add(len(keys))
	for _, key := range keys {
		set := op.Set{Key: key, Value: make([]byte, 128)}
		n.Front().Serve(op.Request{Op: set, Raw: op.AppendCommand(nil, op.Command{Op: set})}, &answers)
	}
	answers.Wait()
	if err := answers.failed.Load(); err != nil {
		b.Error(err)
	}
}

// lookUpAll sends a request for each read at which a burst stops, as a connection does.
func lookUpAll(n *shard.Node, asked []op.Lookup) {
	for len(asked) > 0 {
		asked = asked[n.Front().LookUp(asked, func(int, *op.Result) bool { return true }):]
		if len(asked) > 0 {
			var answer replies
			answer.Add(1)
			n.Front().Serve(op.Request{Op: op.Get{Key: asked[0].Key}, Level: op.Fresh}, &answer)
			answer.Wait()
			asked = asked[1:]
		}
	}
}
