package consensus

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestSimOrderHolds runs all workloads in fake time while all goes wrong that can, and
// checks what they were told.
func TestSimOrderHolds(t *testing.T) {
	t.Parallel()
	simcluster.RunSeeds(t, suite.SimSeeds, holdOrder)
}

// TestSimOrderHoldsWithCompression adds values whose dictionary changes every few seconds.
func TestSimOrderHoldsWithCompression(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.RunSeeds(t, 1, func(t *testing.T, seed uint64) *workload.Tally {
		scene, loads := simcluster.NewScene(seed), workload.All()
		scene.Compress = true
		scene.Strikes = max(scene.Strikes, 2*time.Second) // a leader needs some time to learn
		scene.Thinking = 100 * time.Millisecond
		loads["cached values"] = workload.CachedValues()
		return holdOrderIn(t, scene, loads)
	})
}

// holdOrder runs one simulation.
func holdOrder(t *testing.T, seed uint64) *workload.Tally {
	return holdOrderIn(t, simcluster.NewScene(seed), workload.All())
}

func holdOrderIn(t *testing.T, scene simcluster.Scene, loads map[string]workload.Crowd) *workload.Tally {
	seed := scene.Seed
	t.Logf("%+v", scene)
	var nemesis *simcluster.Nemesis
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, scene.Nodes, scene.Groups)
		c.Tune = scene.Tune
		c.ChooseWitnesses(seed)
		c.Fabric.SetDelay(scene.Delay)
		nemesis = simcluster.NewNemesis(c, workload.NewDice(seed, 0), scene.Disks)
		c.Form()
		nemesis.Open()
		scene.Trouble(nemesis, loads)
		nemesis.Recover(t)
		last := nemesis.Service.Caller(workload.NewDice(seed, 1<<31).Rand)
		for _, name := range slices.Sorted(maps.Keys(loads)) {
			loads[name].Settle(last)
		}
		nemesis.AwaitRenewed()
		checkColdFiles(c)
	})
	err := errors.Join(nemesis.Service.Faults.Verdict(), workload.Verdict(loads))
	if err != nil || t.Failed() {
		t.Errorf("%v\nrun it again with: go test ./integration/sim/consensus -run TestSimOrderHolds -seed %d", err, seed)
	}
	return nemesis.Service.Tally
}
