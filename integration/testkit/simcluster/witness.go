package simcluster

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/placement"
)

// witnessSeeds: a simulation has a witness if its seed is a multiple of this.
const witnessSeeds = 10

// HasWitness reports whether the simulation of a seed has a witness.
func HasWitness(seed uint64) bool { return *suite.WitnessFlag || seed%witnessSeeds == 0 }

// RunWitnessSeeds runs the first simulations that have a witness. The flags -seed and -soak reach these through RunSeeds.
func RunWitnessSeeds(t *testing.T, usual int, simulation func(*testing.T, uint64) *workload.Tally) {
	if *suite.SeedFlag != 0 || *suite.SoakFlag != 0 {
		t.Skip("the test without the witness in its name runs those seeds")
	}
	RunSeeds(t, usual, func(t *testing.T, n uint64) *workload.Tally { return simulation(t, n*witnessSeeds) })
}

// ChooseWitnesses makes as many of the first nodes witnesses as may be, if the seed says so.
func (c *Cluster) ChooseWitnesses(seed uint64) {
	if !HasWitness(seed) {
		return
	}
	c.Nodes["n3"].Witness = false // see NewUnformed
	for i := range uint64(len(c.Init)-1) / 2 {
		c.Nodes[c.Init[(seed/witnessSeeds+i)%uint64(len(c.Init))].ID].Witness = true
	}
}

const Witness = "n1"

// AwaitRoles waits until all replicas are as cold as the map says, and the map as the settings say.
func (c *Cluster) AwaitRoles() {
	c.T.Helper()
	c.Settle("in their roles", func(m placement.Map) bool {
		for id, s := range c.Nodes {
			if s.Node == nil {
				continue
			}
			if m.Nodes.IsWitness(id) != s.Node.Status().Witness {
				return false
			}
			for _, group := range m.Replicas(id) {
				placed, _ := m.Group(group)
				if r := c.ReplicaStatus(id, group); r.Role == "starting" || r.Cold != placed.IsCold(id) {
					return false
				}
			}
		}
		return true
	})
}
