package kubernetes_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
)

// TestMachines has five nodes on three machines. A power cut hits all releases, so it runs alone.
func TestMachines(t *testing.T) {
	r := newNamespace(t).install(t, smallPods, "nodes=5")
	r.awaitHealth(t, 5)
	r.countWrites(t)
	r.ringraft(t, "cluster", "groups", "4")
	t.Run("PowerCut", r.survivesAPowerCut)
	t.Run("ManualMovesPodsOffADeadMachine", r.manualMovesPodsOffADeadMachine)
}

func (r *release) survivesAPowerCut(t *testing.T) {
	s := r.awaitHealth(t, 5)
	writes := r.countWrites(t)
	machine := s.busiestMachine()
	restore := r.cutPower(t, machine)
	writes.awaitProgress(t)
	restore()
	r.awaitHealth(t, 5)
}

// cutPower ends all processes and the link of a machine, until restore is called.
func (n namespace) cutPower(t *testing.T, machine string) (restore func()) {
	t.Helper()
	shell{}.run(t, rig+"/power.sh", "off", machine)
	restore = sync.OnceFunc(func() {
		shell{}.run(t, rig+"/power.sh", "on", machine)
		eventually(t, machine+" is back", func() error {
			_, err := n.try("kubectl", "get", "--raw", "/api/v1/nodes/"+machine+"/proxy/healthz")
			return err
		})
		// Otherwise the next test's pods would avoid the machine.
		n.awaitField(t, "node/"+machine, ".spec.taints", "")
	})
	t.Cleanup(restore)
	return restore
}

// busiestMachine returns the machine with the most nodes, among those that lead a group.
func (s status) busiestMachine() string {
	nodes := map[string]int{}
	var leading []string
	for _, node := range s.Nodes {
		nodes[node.Machine]++
		if slices.ContainsFunc(s.Groups, func(g group) bool { return g.Leader == node.ID }) {
			leading = append(leading, node.Machine)
		}
	}
	return slices.MaxFunc(leading, func(a, b string) int { return nodes[a] - nodes[b] })
}

func TestHealthNamesASharedMachine(t *testing.T) {
	t.Parallel()
	// With the policy Ignore, only whenUnsatisfiable lets three pods onto one machine.
	const spread = "topologySpreadConstraints[0]."
	r := newNamespace(t).install(t, smallPods, `nodeSelector.kubernetes\.io/hostname=machine-1`,
		spread+"topologyKey=kubernetes.io/hostname", spread+"nodeAffinityPolicy=Ignore", spread+"whenUnsatisfiable=ScheduleAnyway")
	r.awaitField(t, "pod/ringraft-0", ".spec.topologySpreadConstraints[*].whenUnsatisfiable", "ScheduleAnyway")
	r.countWrites(t)
	s := r.awaitStatus(t, "health names the machine and the remedy", func(s status) error {
		if s.State != "degraded" || !strings.Contains(s.Summary, "machine-1") || !strings.Contains(s.Summary, "to another machine") {
			return errors.New(s.Summary)
		}
		return nil
	})
	t.Log(s.Summary)

	r.run(t, "helm", "upgrade", "ringraft", chart, "--set", smallPods, "--set", generatedSecrets)
	r.awaitPods(t)
	r.awaitHealth(t, 3)
}
