package kubernetes_test

import (
	"strings"
	"testing"
)

func TestScale(t *testing.T) {
	t.Parallel()
	r := newNamespace(t).install(t, smallPods, "nodes=5,groups=4")
	r.awaitHealth(t, 5)
	r.countWrites(t)
	t.Run("TooFewNodesChangeNothing", r.tooFewNodesChangeNothing)
	t.Run("FromFiveToThreeAndBack", r.scalesFromFiveToThreeAndBack)
}

func (r *release) tooFewNodesChangeNothing(t *testing.T) {
	pods := r.podUIDs(t)
	err := r.tryUpgrade("--set", "nodes=2")
	if err == nil || !strings.Contains(err.Error(), "cannot leave") {
		t.Fatalf("two nodes for three replicas: %v, want an error with the reason", err)
	}
	r.awaitHealth(t, 5)
	r.awaitField(t, "statefulset/ringraft", ".spec.replicas", "5")
	if r.podUIDs(t) != pods {
		t.Error("the failed upgrade has replaced or removed a pod")
	}
}

func (r *release) scalesFromFiveToThreeAndBack(t *testing.T) {
	writes := r.countWrites(t)
	r.upgrade(t, "--set", "nodes=3")
	members := r.ringraft(t, "cluster", "members")
	if strings.Contains(members, "ringraft-3") || strings.Contains(members, "ringraft-4") {
		t.Fatalf("the pods are gone, but their nodes are still members:\n%s", members)
	}
	writes.awaitProgress(t)
	r.awaitRest(t, 3) // Kubernetes spreads five pods evenly, but not always the first three of them

	r.upgrade(t, "--set", "nodes=5")
	r.awaitHealth(t, 5)
}
