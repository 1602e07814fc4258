package kubernetes_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// status is a part of the JSON of "ringraft cluster status".
type status struct {
	State    string
	Summary  string
	Problems []string
	Nodes    []struct{ ID, State, Machine, Version string }
	Groups   []group
	Meta     group
	Changes  []json.RawMessage
}

type group struct {
	ID       int
	Leader   string
	Replicas []struct{ Node string }
}

// awaitStatus returns the first status that passes a check.
func (r *release) awaitStatus(t *testing.T, condition string, check func(status) error) status {
	t.Helper()
	var s status
	eventually(t, condition, func() error {
		// The exit code is not 0 for a degraded cluster either.
		document, err := r.try(inFirstPod("cluster", "status", "-o", "json")...)
		if err != nil && document == "" {
			return err
		}
		s = status{}
		decode(t, document, &s)
		return check(s)
	})
	return s
}

// awaitHealth waits until the cluster is at rest with so many nodes, and each group can lose any machine.
func (r *release) awaitHealth(t *testing.T, nodes int) status {
	t.Helper()
	return r.awaitStatus(t, fmt.Sprintf("%d nodes are healthy", nodes), func(s status) error {
		if s.State != "healthy" || len(s.Nodes) != nodes || len(s.Changes) > 0 {
			return fmt.Errorf("%d nodes, %d changes, %s", len(s.Nodes), len(s.Changes), s.Summary)
		}
		machines := r.machines(t)
		for _, node := range s.Nodes {
			if node.State != "up" || node.Machine != machines[node.ID] {
				return fmt.Errorf("the node is %+v, and its pod is on %s", node, machines[node.ID])
			}
		}
		return s.checkSeparation(machines)
	})
}

// checkSeparation takes the machine of each node.
func (s status) checkSeparation(machines map[string]string) error {
	for _, g := range append(s.Groups, s.Meta) {
		if len(g.Replicas) < 3 {
			return fmt.Errorf("group %d has only the replicas %v", g.ID, g.Replicas)
		}
		replicas := map[string]int{}
		for _, replica := range g.Replicas {
			machine := machines[replica.Node]
			replicas[machine]++
			if 2*replicas[machine] >= len(g.Replicas) {
				return fmt.Errorf("group %d on %v has no majority without %s: %v", g.ID, g.Replicas, machine, machines)
			}
		}
	}
	return nil
}

// awaitRest is awaitHealth for pods that may share a machine.
func (r *release) awaitRest(t *testing.T, nodes int) {
	t.Helper()
	s := r.awaitStatus(t, "a shared machine is the only problem", func(s status) error {
		others := slices.DeleteFunc(s.Problems, func(problem string) bool { return strings.Contains(problem, "a majority on machine") })
		if len(others) > 0 || len(s.Nodes) != nodes {
			return fmt.Errorf("%d nodes, want %d; problems: %q", len(s.Nodes), nodes, others)
		}
		return nil
	})
	t.Log(s.Summary)
}
