package shard

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// membershipConfig has the dependencies of [newMembership].
type membershipConfig struct {
	flags   formation.Flags
	store   identityStore
	log     *slog.Logger
	current func() *placement.Map
	awaited func() string // why the node has not started
}

// membership knows who the members are and where they listen, and answers greetings. Any goroutine may use it.
type membership struct {
	membershipConfig

	book formation.AddressBook

	sawCluster atomic.Bool            // see formation.Facts
	restore    atomic.Bool            // another founder wants the new cluster to wait for a restore
	claimed    atomic.Pointer[claim]  // see noteStranger
	waiting    atomic.Pointer[string] // see noteWaiting
}

// newMembership returns a membership that knows only the addresses in the flags and the map.
func newMembership(c membershipConfig) *membership {
	return &membership{membershipConfig: c}
}

func flagsOf(c *Config) formation.Flags {
	founders := map[string]string{}
	for _, m := range c.Init {
		founders[m.ID] = m.Peer
	}
	return formation.Flags{
		Node: c.ID, Peer: c.Peer, Zone: c.Zone, Init: founders, Join: c.Join, Hash: c.Hash, RequireHash: c.RequireHash,
		Replicas: c.Replicas, Witness: c.Witness, Restore: c.AwaitRestore,
	}
}

// facts returns those that need neither the disk nor the network.
func (ms *membership) facts() formation.Facts {
	f := formation.Facts{Flags: ms.flags, SawCluster: ms.sawCluster.Load(), Claimant: ms.claimant()}
	f.Flags.Restore = ms.wantsRestore()
	f.Disk = formation.Disk{Identity: ms.store.Identity(), Map: *ms.current()}
	if store, ok := ms.store.(repairableStore); ok {
		f.Disk.Repairable = true
		f.Disk.Damage = store.Damage()
	}
	return f
}

// disk returns the node's identity and map.
func (ms *membership) disk() formation.Disk { return ms.facts().Disk }

// followMap takes the addresses of a new map.
func (ms *membership) followMap(m placement.Map) { ms.book.Follow(m) }

// greet answers another node. A member tells its address with the question, and learns those of the others.
func (ms *membership) greet(from sender, question formation.Greeting) formation.Greeting {
	f := ms.facts()
	g := f.Greet(formation.Asker{Node: from.Node, Incarnation: from.Incarnation, Member: from.Member, Peer: question.Peer, Hash: question.Hash})
	if !from.Member {
		return g
	}
	ms.learn(map[string]string{from.Node: question.Peer})
	g.Addresses = map[string]string{}
	for _, listed := range f.Disk.Map.Nodes {
		g.Addresses[listed.ID] = ms.address(listed.ID)
	}
	return g
}

// learn notes where members listen.
func (ms *membership) learn(addresses map[string]string) {
	for node, address := range addresses {
		if address == "" || node == ms.flags.Node {
			continue
		}
		if before := ms.address(node); before != "" && before != address {
			ms.log.Info("a member has a new address", "peer", node, "address", address)
		}
		ms.book.Learn(node, address, *ms.current())
	}
}

func (ms *membership) address(node string) string {
	return ms.book.Address(node, *ms.current(), ms.flags)
}

// Address returns where a node listens for other nodes. It takes the address that the node has told, or else that of the cluster map,
// or from Init if there is no map yet.
func (n *Node) Address(node string) (string, bool) {
	address := n.membership.address(node)
	return address, address != ""
}

// Verify checks a node that says it is a member of this cluster.
func (n *Node) Verify(node, incarnation string) error {
	disk := n.membership.disk()
	err := disk.Verify(node, incarnation)
	if err != nil && disk.Cluster != "" { // it may have joined a moment ago
		n.cluster.outdated.Send()
		tasks.Pause(n.ctx, learnPause)
		err = n.membership.disk().Verify(node, incarnation)
	}
	return err
}

// wantsRestore is true if any founder has Config.AwaitRestore. Otherwise the first leader's flag would decide whether clients are let in.
func (ms *membership) wantsRestore() bool { return ms.flags.Restore || ms.restore.Load() }

func (ms *membership) noteFounders(answers []formation.Answer) {
	for _, a := range answers {
		if a.Greeting.Restore && a.Greeting.Incarnation != "" {
			ms.restore.Store(true)
		}
	}
}

// claim is a call from a node outside Init that takes this one for a member of its cluster.
type claim struct {
	node string
	at   time.Time
}

// claimTime is how long a claim keeps a cluster from forming. Nodes ask a missing neighbour for its status more often.
const claimTime = 2 * health.CalmPeriod

// noteStranger notes a call for members from a node of another cluster. If all nodes in Init were emptied, it is the only sign of theirs.
func (ms *membership) noteStranger(node string) {
	if _, isFounder := ms.flags.Init[node]; !isFounder {
		ms.claimed.Store(&claim{node, time.Now()})
	}
}

// claimant returns the node whose claim keeps this one from forming a cluster, or "".
func (ms *membership) claimant() string {
	last := ms.claimed.Load()
	if last == nil || time.Since(last.at) >= claimTime || ms.store.Identity().Cluster != "" {
		return ""
	}
	return last.node
}

// noteWaiting tells clients, probes and the log why the node is no member yet. Without a reason, its health says why.
func (ms *membership) noteWaiting(reason string) {
	if reason == "" {
		ms.waiting.Store(nil)
		return
	}
	text := fmt.Sprintf("%s waits to join the cluster: %s", ms.flags.Node, reason)
	before := ms.waiting.Swap(&text)
	if before == nil || *before != text {
		ms.log.Info("waiting for the cluster to join", "reason", reason)
	}
}

// waitReason returns why the node is no member yet, or "".
func (ms *membership) waitReason() string {
	reason := ms.waiting.Load()
	if reason == nil {
		return ""
	}
	return *reason
}
