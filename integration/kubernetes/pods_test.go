package kubernetes_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
)

// TestDefaultInstall sets no value but those for the Secrets. The rig's control plane has a taint.
func TestDefaultInstall(t *testing.T) {
	t.Parallel()
	r := newNamespace(t).install(t)
	r.awaitHealth(t, 3)
	t.Run("NeedsTLSAndThePassword", r.needsTLSAndThePassword)
	t.Run("RunsTheChartsVersion", r.runsTheChartsVersion)
	t.Run("PodsStopInTurn", r.podsStopInTurn)
	t.Run("PodIsFoundDespiteStaleDNS", r.podIsFoundDespiteStaleDNS)
}

func (r *release) needsTLSAndThePassword(t *testing.T) {
	r.awaitReply(t, "OK", "default", r.password, "SET", "greeting", "hello")
	r.awaitReply(t, "NOAUTH", "", "", "GET", "greeting")
	conn, err := redis.Dial("tcp", r.serviceHost()+":6379", redis.DialPassword(r.password), redis.DialReadTimeout(timeout))
	if err == nil {
		conn.Close()
		t.Error("a client has logged in without TLS")
	}
}

func (r *release) runsTheChartsVersion(t *testing.T) {
	version := chartVersion(t)
	r.awaitField(t, "pod/ringraft-0", ".spec.containers[0].image", "ringraft:"+version)
	for _, node := range r.awaitHealth(t, 3).Nodes {
		if !strings.Contains(node.Version, version) {
			t.Errorf("%s runs %s, want %s", node.ID, node.Version, version)
		}
	}
}

// The pod that stops first is not recreated for a while. So writes succeed only if the second one keeps running.
func (r *release) podsStopInTurn(t *testing.T) {
	writes := r.countWrites(t)
	resume := r.withholdPods(t)
	r.kubectl(t, "delete", "pod", "ringraft-1", "ringraft-2", "--wait=false")

	var held []string
	eventually(t, "one pod is gone", func() error {
		held = strings.Fields(r.kubectl(t, "get", "pod", "ringraft-1", "ringraft-2", "--ignore-not-found", "-o", "name"))
		if len(held) == 2 {
			return errors.New("both run")
		}
		return nil
	})
	if len(held) == 0 {
		t.Fatal("both pods have stopped")
	}
	eventually(t, "the other pod logs why it is held", func() error {
		log := r.kubectl(t, "logs", held[0])
		if !strings.Contains(log, "would have no working majority") {
			return errors.New(log)
		}
		return nil
	})
	writes.awaitProgress(t)

	resume()
	r.awaitField(t, held[0], ".metadata.deletionTimestamp", "")
	r.awaitPods(t)
	r.awaitHealth(t, 3)
}

// DNS answers with the pod's old address until the new pod is ready. So the test needs no time limit of its own.
func (r *release) podIsFoundDespiteStaleDNS(t *testing.T) {
	const pod = "ringraft-2"
	r.countWrites(t)
	oldAddress := r.field(t, "pod/"+pod, ".status.podIP")
	unpin := pinAddress(t, r.podHost(pod), oldAddress)
	defer unpin()
	awaitAddress(t, r.podHost(pod), oldAddress) // the cache may have that of an even earlier pod

	r.kubectl(t, "delete", "pod", pod)
	r.awaitField(t, "pod/"+pod, `.status.conditions[?(@.type=="Ready")].status`, "True")
	if r.field(t, "pod/"+pod, ".status.podIP") == oldAddress {
		t.Fatal("the new pod has the old address, which proves nothing")
	}
	awaitAddress(t, r.podHost(pod), oldAddress)
	t.Logf("created at %s, node started at %s, ready at %s",
		r.field(t, "pod/"+pod, ".metadata.creationTimestamp"),
		r.field(t, "pod/"+pod, ".status.containerStatuses[0].state.running.startedAt"),
		r.field(t, "pod/"+pod, `.status.conditions[?(@.type=="Ready")].lastTransitionTime`))

	unpin()
	r.awaitHealth(t, 3)
}

func awaitAddress(t *testing.T, host, address string) {
	t.Helper()
	eventually(t, "DNS answers "+address, func() error {
		answer, err := net.LookupHost(host)
		if err == nil && !slices.Equal(answer, []string{address}) {
			return fmt.Errorf("it answers %v", answer)
		}
		return err
	})
}

// pinAddress fixes the answer of the rig's DNS for one host at a time.
func pinAddress(t *testing.T, host, address string) (unpin func()) {
	write := func(hosts string) {
		if err := os.WriteFile(hostsFile, []byte(hosts), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(address + " " + host + ".cluster.local\n")
	return func() { write("") }
}

func TestNoSelectorTakesTheWitness(t *testing.T) {
	t.Parallel()
	r := newNamespace(t).install(t, smallPods, "nodes=2,initialNodes=2,witness.enabled=true")
	r.awaitHealth(t, 3)
	r.countWrites(t)
	for set, want := range map[string]string{"ringraft": "ringraft-0 ringraft-1", "ringraft-witness": "ringraft-witness-0"} {
		selector := r.kubectl(t, "get", "statefulset", set, "--subresource", "scale", "-o", "jsonpath={.status.selector}")
		got := r.kubectl(t, "get", "pods", "-l", selector, "-o", "jsonpath={.items[*].metadata.name}")
		if got != want {
			t.Errorf("the StatefulSet %s selects %s, want %s", set, got, want)
		}
	}
	pods := strings.Fields(r.kubectl(t, "get", "endpointslices", "-l", "kubernetes.io/service-name=ringraft", "-o", "jsonpath={..targetRef.name}"))
	slices.Sort(pods)
	if !slices.Equal(pods, []string{"ringraft-0", "ringraft-1"}) {
		t.Errorf("the Service selects %v, want the two data pods", pods)
	}
}
