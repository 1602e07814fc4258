package consensus

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// BenchmarkRestart measures the CPU time in which a replica recovers the same records from a snapshot, and from a log with one write per
// entry or with many. entryCost is the time per entry of a log, divided by the time per byte of a snapshot. byteCost is the time per byte
// with many writes per entry, divided by the same.
func BenchmarkRestart(b *testing.B) {
	const records = 100_000
	for _, source := range []struct {
		name     string
		log      storage.LogKind
		perEntry int // writes
		snapshot bool
	}{
		{"snapshot", storage.LogShared, 1, true},
		{"shared", storage.LogShared, 1, false},
		{"batched", storage.LogShared, 100, false},
		{"bolt", storage.LogBolt, 1, false},
	} {
		for _, valueBytes := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s/value=%d", source.name, valueBytes), func(b *testing.B) {
				dir := b.TempDir()
				var stateBytes int64
				runOnDisk(b, dir, source.log, func(r *Replica) {
					writeRecords(b, r, records, source.perEntry, valueBytes)
					stateBytes = r.compactor.stateSize()
					if source.snapshot {
						r.Snapshot()
					}
					for r.compactor.running.Load() {
						time.Sleep(10 * time.Millisecond)
					}
				})
				before := cpuTime(b)
				for b.Loop() {
					runOnDisk(b, dir, source.log, func(r *Replica) {
						if r.compactor.stateSize() != stateBytes {
							b.Fatalf("recovered %d bytes, want %d", r.compactor.stateSize(), stateBytes)
						}
					})
				}
				perRestart := float64(cpuTime(b)-before) / float64(b.N)
				b.ReportMetric(perRestart/records, "cpu-ns/record")
				b.ReportMetric(perRestart/float64(stateBytes), "cpu-ns/byte")
			})
		}
	}
}

// runOnDisk opens the only replica of a group, calls use when it leads, and closes it. The replica takes no snapshot by itself.
func runOnDisk(b *testing.B, dir string, kind storage.LogKind, use func(*Replica)) {
	store, err := storage.Open(dir, storage.Config{Node: "n1", Log: kind})
	if err != nil {
		b.Fatal(err)
	}
	network, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Cluster: "c", Node: "n1", Incarnation: "i"}})
	if err != nil {
		b.Fatal(err)
	}
	fsm := raftfsm.New(raftfsm.Config{Group: "1"})
	r, err := newTestHost(b, "n1", store, network, 0).Open(Config{
		Group: 1, Generation: 1, Members: membersOn("n1"), Machine: fsm.Machine(),
		Blank:      func() []byte { return new(op.EntryBuilder).Build(1, nil) },
		StateBytes: func() int64 { return fsm.Stats().Bytes },
	})
	if err != nil {
		b.Fatal(err)
	}
	for r.leadership.readyTerm() == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	use(r)
	err = errors.Join(r.Close(), network.Close(), store.Close())
	if err != nil {
		b.Fatal(err)
	}
}

func writeRecords(b *testing.B, r *Replica, records, perEntry, valueBytes int) {
	var last raft.ApplyFuture
	for first := 0; first < records; first += perEntry {
		var entry op.EntryBuilder
		for i := range perEntry {
			set := op.Set{Key: fmt.Appendf(nil, "key:%08d", first+i), Value: make([]byte, valueBytes)}
			entry.Add(op.AppendCommand(nil, op.Command{Op: set}))
		}
		last = r.raft.Apply(entry.Build(1, nil), 0)
	}
	if err := last.Error(); err != nil {
		b.Fatal(err)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
