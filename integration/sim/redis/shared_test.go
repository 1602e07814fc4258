package redis

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestSimOrderHoldsOnSharedConnections under all faults, with a delay between the nodes. Seeds take turns between a standalone cluster
// with one group, one with several, and cluster mode.
func TestSimOrderHoldsOnSharedConnections(t *testing.T) {
	t.Parallel()
	simcluster.RunSeeds(t, 3, simulateSharedConnections)
}

func TestSimOrderHoldsOnSharedConnectionsWithAWitness(t *testing.T) {
	t.Parallel()
	simcluster.RunWitnessSeeds(t, 1, simulateSharedConnections)
}

func simulateSharedConnections(t *testing.T, seed uint64) *workload.Tally {
	var shared *redisload.SharedCrowd
	simcluster.InFakeTime(t, func(t *testing.T) { shared = shareUnderFaults(t, simcluster.NewScene(seed)) })
	shared.CheckHistories(t)
	return shared.Tally
}

func shareUnderFaults(t *testing.T, scene simcluster.Scene) *redisload.SharedCrowd {
	if scene.Seed%3 == 1 {
		scene.Groups = 1
	}
	scene.Delay = max(scene.Delay, 500*time.Microsecond)
	t.Logf("%+v", scene)
	c := simcluster.NewUnformed(t, scene.Nodes, scene.Groups)
	c.Tune = scene.Tune
	c.ChooseWitnesses(scene.Seed)
	if scene.Seed%3 != 0 {
		makeStandalone(c)
	}
	c.Fabric.SetDelay(scene.Delay)
	nemesis := simcluster.NewNemesis(c, workload.NewDice(scene.Seed, 0), scene.Disks/5)
	c.Form()
	nemesis.Open()
	fronts := &simFronts{cluster: c}
	fronts.serve()

	shared := redisload.NewSharedCrowd(t, scene.Seed, nemesis.Service.Tally)
	defer shared.Stop()
	for _, member := range c.Init {
		shared.Join(func() *redisconn.Conn { return fronts.dial(member.ID) })
	}
	shared.StartOnBeat()
	time.Sleep(2 * time.Second)
	for end := time.Now().Add(simcluster.FaultTime / 2); time.Now().Before(end); {
		nemesis.Strike()
		fronts.serve()
		time.Sleep(time.Duration(nemesis.Random.Int64N(int64(scene.Strikes))))
	}
	nemesis.Recover(t)
	fronts.serve()
	shared.Stop()
	nemesis.AwaitRenewed()
	time.Sleep(30 * time.Second) // a dead coordinator locks its keys for up to 20 s
	shared.CheckData(fronts.dial("n1"))
	c.CheckDigests()
	return shared
}
