package redisclients

import (
	"flag"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/netns"
)

// TestNetwork runs each node in a network namespace, and breaks the leader's link by half. Each fault gets a new cluster, since a node's
// earlier faults count against it. The trial and its audit are those of TestRecovery.
//
// network_cluster_linux_test.go starts the clusters, and network_clients_linux_test.go has the clients.

var (
	onNetworks = flag.Bool("network", false, "run TestNetwork, which needs root")
	faultTime  = flag.Duration("fault-time", 30*time.Second, "how long each fault of TestNetwork and TestNetworkTable lasts")
)

const (
	lossy       fault = "loss"
	distant     fault = "delay"
	narrow      fault = "narrow"
	blockedPort fault = "port"
	flapping    fault = "flap"
	partialCut  fault = "cut" // between the leader and one follower
	noisy       fault = "noise"
)

var (
	// leaderFaults are those after which another node must lead.
	leaderFaults  = []fault{lossy, distant, narrow, blockedPort}
	networkFaults = append(slices.Clone(leaderFaults), flapping, partialCut)
)

// A flapping link is down for flapDown of each flapPeriod.
const (
	flapDown   = 3 * time.Second
	flapPeriod = 10 * time.Second
)

// layout is a kind of cluster.
type layout struct {
	name    string
	mode    mode
	witness bool
}

var (
	withSentinels = layout{name: "sentinel", mode: sentinelMode}
	layouts       = []layout{{name: "plain", mode: plainMode}, withSentinels, {name: "cluster", mode: portMode}, {name: "witness", mode: sentinelMode, witness: true}}
)

func TestNetwork(t *testing.T) {
	if !*onNetworks {
		t.Skip("needs -network")
	}
	for _, l := range layouts {
		for _, f := range networkFaults {
			t.Run(l.name+"/"+string(f), func(t *testing.T) {
				programs := installPrograms(t, []program{lettuceOnNetwork()})
				s := startRingraftOnNetwork(t, l)
				runTrial(t, s, append(programs, s.goPrograms()...), []fault{f}, t.Errorf)
			})
		}
	}
}

// lab is a network with the machines of three servers, and the fault that is made at one of them.
type lab struct {
	t        *testing.T
	network  *netns.Network
	machines []machine
	victim   machine // it leads at the start
	partner  machine // a follower with data
	probe    probe
	began    time.Time // when the fault did
}

func newLab(t *testing.T) *lab {
	l := &lab{t: t, network: netns.New(t, nodes)}
	for p := netns.Place(1); p <= nodes; p++ {
		host := l.network.Host(p) // each has a namespace of its own, so all ports are free
		l.machines = append(l.machines, machine{
			native: host + ":7401", peer: host + ":7411", redis: host + ":6379", sentinel: host + ":26379", cluster: host + ":7000",
			clusterRange: []string{host + ":7000"}, wrapper: l.network.Wrapper(p),
		})
	}
	return l
}

func (l *lab) place(m machine) netns.Place {
	return netns.Place(1 + slices.IndexFunc(l.machines, func(other machine) bool { return other.redis == m.redis }))
}

func portNumber(address string) int {
	port, _ := strconv.Atoi(portOf(address)) // newLab has made the address
	return port
}

// breakNetwork begins a fault, after the probe has seen the sound network.
func (l *lab) breakNetwork(f fault) {
	<-time.After(baselineTime)
	victim, partner := l.place(l.victim), l.place(l.partner)
	l.began = time.Now()
	if f == partialCut {
		l.network.Cut(victim, partner)
		l.network.Cut(partner, victim)
		return
	}
	l.network.Impair(victim, map[fault]netns.Fault{
		lossy:       {Loss: 0.05},
		distant:     {Delay: 35 * time.Millisecond},
		narrow:      {Rate: 2_000_000},
		blockedPort: {Ports: []int{portNumber(l.victim.redis), portNumber(l.victim.cluster)}},
		flapping:    {Down: flapDown, Up: flapPeriod - flapDown},
	}[f])
}

// outlast waits for the end of the fault's time, and notes what the probe has met.
func (l *lab) outlast() {
	<-time.After(time.Until(l.began.Add(*faultTime)))
	l.probe.conclude(l.began)
	l.t.Logf("writes of go-redis are fast again after: %v", &l.probe)
}
