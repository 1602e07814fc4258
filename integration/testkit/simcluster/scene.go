package simcluster

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/shard"
)

const (
	FaultTime = 30 * time.Second
	// recovery is the time after healing until a write must succeed. Elections get ten seconds. After that, a group whose nodes have all
	// started again may wait five seconds for a restore that was abandoned.
	recovery = 15 * time.Second
)

// Scene is what a simulation is like; all of it follows from the seed.
type Scene struct {
	Seed          uint64
	Nodes, Groups int
	snapshotAfter uint64        // entries
	Strikes       time.Duration // at most between two of them
	Thinking      time.Duration // at most between two operations of a caller
	Disks         time.Duration // at most for a write to a log
	heartbeat     time.Duration // a leader unheard of for that long is replaced
	Delay         time.Duration // between two nodes, one way
	Compress      bool
}

// NewScene returns the scene of a seed.
func NewScene(seed uint64) Scene {
	random := rand.New(rand.NewPCG(seed, 1<<33))
	return Scene{
		Seed:          seed,
		Nodes:         3 + 2*random.IntN(2)*random.IntN(2),
		Groups:        2 + random.IntN(2),
		snapshotAfter: 100 << random.IntN(6),
		Strikes:       []time.Duration{300 * time.Millisecond, time.Second, 4 * time.Second}[random.IntN(3)],
		Thinking:      []time.Duration{20 * time.Millisecond, 60 * time.Millisecond, 200 * time.Millisecond}[random.IntN(3)],
		Disks:         []time.Duration{0, 5 * time.Millisecond, 25 * time.Millisecond}[random.IntN(3)],
		heartbeat:     []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond}[random.IntN(2)],
		Delay:         []time.Duration{0, 500 * time.Microsecond, 4 * time.Millisecond}[seed%3],
	}
}

func (s Scene) Tune(cfg *shard.Config) {
	cfg.Replicas, cfg.Heartbeat = s.Nodes, s.heartbeat
	cfg.SnapshotAfter, cfg.SnapshotInterval = s.snapshotAfter, time.Second
	cfg.Compress = s.Compress
}

// Trouble lets the workloads run while the nemesis strikes, for a while.
func (s Scene) Trouble(n *Nemesis, loads map[string]workload.Crowd) {
	defer s.Begin(n, loads)()
	turn := uint64(0)
	for end := time.Now().Add(FaultTime); time.Now().Before(end); {
		turn++
		n.Random.Turn(turn)
		time.Sleep(time.Duration(n.Random.Int64N(int64(s.Strikes))))
		n.Strike()
	}
}

// Begin lets the workloads run until end is called.
func (s Scene) Begin(n *Nemesis, loads map[string]workload.Crowd) (end func()) {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	who := 0
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		for range loads[name].Clients {
			who++
			me, random := who, workload.NewDice(s.Seed, uint64(who))
			a := n.Service.Caller(random.Rand)
			wg.Go(func() { s.work(loads[name], a, me, random, stop) })
		}
	}
	return func() {
		close(stop)
		wg.Wait()
	}
}

// work steps until stop is closed.
func (s Scene) work(w workload.Workload, a workload.Caller, who int, random workload.Dice, stop <-chan struct{}) {
	for turn := uint64(1); ; turn++ {
		random.Turn(turn)
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(random.Int64N(int64(s.Thinking)))):
			w.Step(a, who, random.Rand)
		}
	}
}
