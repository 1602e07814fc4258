package shard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/clusterid"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A cluster forms once, from the set of nodes that all of them are started with. Each node chooses
// a random number, its incarnation, when its data directory is created. The nodes tell each other
// their incarnations. A node that knows all of them is formed. The cluster's id is a hash of the
// set, so all nodes get the same id without a leader.
//
// A node that hears from a formed node takes the set from it. So the cluster stays one, even if a
// node is wiped or lost while the others form. A node whose directory was wiped has a new
// incarnation. The formed nodes remember the old one, and refuse it. It then joins, see rejoin.go.

// greetPeriod is how often a node that is not formed greets the nodes that it does not know yet.
const greetPeriod = 200 * time.Millisecond

// greeting is what a node answers when it is greeted.
type greeting struct {
	Node        string            `codec:"node"`
	Incarnation string            `codec:"incarnation"`
	Cluster     string            `codec:"cluster"`        // "" while unformed
	Members     map[string]string `codec:"members"`        // the incarnation of each member, once the cluster has formed
	Init        []string          `codec:"init"`           // the ids from Init, sorted; empty without Init
	Refusal     string            `codec:"refusal"`        // why the asker cannot join; "" if it can
	Hash        op.Hash           `codec:"hash,omitempty"` // that an unformed node wants; the asker sends its own
	Zone        string            `codec:"zone,omitempty"`
	Witness     bool              `codec:"witness,omitempty"`
	// Restore says that the node, or a member that it has greeted, wants the new cluster to wait for a restore.
	Restore bool `codec:"restore,omitempty"`
}

// ErrFormation means that a node can never form a cluster with the others, or join theirs.
var ErrFormation = errors.New("cannot form the cluster")

func formationError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrFormation, fmt.Sprintf(format, args...))
}

// membership makes a node a member of its cluster, admits others, and knows who is a member.
type membership struct {
	cfg       *Config
	started   func() bool // whether the meta group is open
	log       *slog.Logger
	peers     *peerClient
	health    *health.Monitor
	current   func() *placement.Map
	changeMap func(context.Context, meta.Command) meta.Result
	readmit   func(context.Context, placement.Node) meta.Result
	awaited   func() string // what a starting node waits for
	fail      func(error)   // ends the node

	seeds   atomic.Value // map[string]string: the addresses that the node has joined by
	refused int          // checkExpelled owns it
	// witnesses are the members that have said so while this node formed the cluster. The others tell the first map themselves.
	witnesses []string

	rejoining atomic.Bool            // the node knows that its cluster exists, so it forms none
	restore   atomic.Bool            // another member wants the new cluster to wait for a restore
	claimed   atomic.Pointer[claim]  // see noteStranger
	waiting   atomic.Pointer[string] // see noteWaiting
}

// greet answers a node that wants to form a cluster, or to join the cluster that it belongs to. An
// incarnation proves who a member is. So greet sends incarnations only to a node that proves its
// own or, before the cluster has formed, is listed in Init.
func (ms *membership) greet(from Caller, wanted op.Hash) greeting {
	id, g := ms.cfg.Store.Identity(), greeting{Node: ms.cfg.ID, Witness: ms.cfg.Witness, Restore: ms.wantsRestore()}
	remembered, member := id.Members[from.Node]
	_, listed := ms.current().Node(from.Node)
	switch {
	case id.Cluster == "" && ms.rejoining.Load():
		g.Refusal = fmt.Sprintf("%s waits to rejoin a cluster that knows it with %s", id.Node, otherDirectory)
	case id.Cluster == "" && len(ms.cfg.Init) > 0 && wanted != ms.cfg.Hash:
		g.Refusal = fmt.Sprintf("%s would form the cluster with --slots %s, and %s with --slots %s; give all members the same version and the same --slots",
			id.Node, ms.cfg.Hash, from.Node, wanted)
	case id.Cluster == "":
		g.Hash = ms.cfg.Hash
		g.Init = initIDs(ms.cfg.Init)
		if slices.Contains(g.Init, from.Node) {
			g.Incarnation = id.Incarnation
			g.Zone = ms.cfg.Zone
		}
	case !member && !listed:
		g.Refusal = fmt.Sprintf("%s belongs to a cluster of which this node is no member; --init forms new clusters only", id.Node)
	case remembered != from.Incarnation || id.Joined != 0:
		g.Refusal = fmt.Sprintf("%s belongs to a cluster and knows %s with "+otherDirectory+"; "+
			"an emptied node must not come back under its old id: restore its directory as it was or, if that is gone, run ringraft cluster replace %s, and start it with --join instead of --init",
			id.Node, from.Node, from.Node)
	default:
		g.Incarnation, g.Cluster, g.Members = id.Incarnation, id.Cluster, id.Members
		g.Zone = ms.cfg.Zone
	}
	return g
}

// wantsRestore is true if any member has Config.AwaitRestore. Otherwise the first leader's flag would decide whether clients are let in.
func (ms *membership) wantsRestore() bool { return ms.cfg.AwaitRestore || ms.restore.Load() }

func initIDs(init []Member) []string {
	var ids []string
	for _, m := range init {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// errExists means that the cluster has formed without this data directory.
var errExists = errors.New("the cluster exists already")

// enter makes a node without a cluster a member of one.
func (ms *membership) enter(ctx context.Context) error {
	defer ms.waiting.Store(nil)
	if len(ms.cfg.Init) > 0 && !ms.rejoining.Load() {
		err := ms.form(ctx)
		if !errors.Is(err, errExists) {
			return err
		}
		ms.rejoining.Store(true)
		ms.health.Set(health.Health{})
		ms.log.Warn("the data directory is empty, but the cluster exists; the node rejoins once its groups have a sound majority without it")
	}
	return ms.join(ctx)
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
	if !slices.Contains(initIDs(ms.cfg.Init), node) {
		ms.claimed.Store(&claim{node, time.Now()})
	}
}

// claimant returns the node whose claim keeps this one from forming a cluster, or "".
func (ms *membership) claimant() string {
	last := ms.claimed.Load()
	if last == nil || time.Since(last.at) >= claimTime || ms.cfg.Store.Identity().Cluster != "" {
		return ""
	}
	return last.node
}

// knownElsewhere reports whether a node that is not in Init has this one in its cluster. It asks at the addresses in Join. After a
// claim, it also asks at those in Init, where other nodes may have replaced the first ones.
func (ms *membership) knownElsewhere(ctx context.Context) bool {
	others := ms.contacts()
	if ms.claimant() == "" {
		others = slices.DeleteFunc(others, func(address string) bool {
			return slices.ContainsFunc(ms.cfg.Init, func(m Member) bool { return m.Peer == address })
		})
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	known := make([]bool, len(others))
	inParallel(others, func(i int, address string) {
		var g greeting
		err := ms.peers.askAt(ctx, address, callGreet, greeting{Hash: ms.cfg.Hash}, &g)
		known[i] = err == nil && strings.Contains(g.Refusal, otherDirectory)
	})
	return slices.Contains(known, true)
}

// form makes this node a member of the cluster in Init. It waits until all members have answered,
// or one that is already formed, or until ctx ends. It returns errExists if the node must join instead.
func (ms *membership) form(ctx context.Context) error {
	self := ms.cfg.Store.Identity()
	members := map[string]string{self.Node: self.Incarnation}
	if ms.cfg.Witness {
		ms.witnesses = []string{self.Node}
	}
	tick := time.NewTicker(greetPeriod)
	defer tick.Stop()
	for {
		ms.awaitMembers(members)
		exists := false
		for _, m := range ms.cfg.Init {
			if _, known := members[m.ID]; known {
				continue
			}
			var g greeting
			if err := ms.peers.ask(ctx, m.ID, callGreet, greeting{Hash: ms.cfg.Hash}, &g); err != nil {
				ms.log.Debug("member not heard yet", "peer", m.ID, "err", err)
				continue
			}
			if g.Node == m.ID && strings.Contains(g.Refusal, otherDirectory) {
				exists = true
				continue
			}
			if err := ms.checkGreeting(m.ID, g); err != nil {
				return err
			}
			if g.Restore {
				ms.restore.Store(true)
			}
			if g.Witness {
				ms.witnesses = append(ms.witnesses, m.ID)
			}
			if g.Cluster != "" {
				return ms.cfg.Store.Form(g.Cluster, g.Members)
			}
			members[m.ID] = g.Incarnation
		}
		if exists || ms.knownElsewhere(ctx) {
			return errExists
		}
		if node := ms.claimant(); node != "" {
			ms.noteWaiting(node + " has this node in its cluster: add its address to --join, or stop it to form a new cluster")
		} else if len(members) == len(ms.cfg.Init) {
			if err := checkFirstWitnesses(len(members), len(ms.witnesses), ms.cfg.Replicas); err != nil {
				return err
			}
			return ms.cfg.Store.Form(clusterID(members, ms.cfg.Hash), members)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", ms.awaited(), ctx.Err())
		case <-tick.C:
		}
	}
}

// awaitMembers tells clients and, after a while, the log which members are still missing.
func (ms *membership) awaitMembers(heard map[string]string) {
	nodes := []string{ms.cfg.ID}
	for _, id := range initIDs(ms.cfg.Init) {
		if _, known := heard[id]; !known {
			nodes = append(nodes, id)
		}
	}
	if len(nodes) > 1 {
		ms.health.Set(health.Health{Problems: []health.Problem{{Cause: health.Unformed, Nodes: nodes}}})
	}
}

// checkGreeting checks whether this node can form a cluster with a member.
func (ms *membership) checkGreeting(id string, g greeting) error {
	switch {
	case g.Node != id:
		return formationError("the node at %s's address says it is %q; check --init", id, g.Node)
	case g.Refusal != "":
		return formationError("%s", g.Refusal)
	case g.Cluster == "" && !slices.Equal(g.Init, initIDs(ms.cfg.Init)):
		return formationError("%s was given the members %v, this node %v; --init must be the same everywhere", id, g.Init, initIDs(ms.cfg.Init))
	case g.Cluster == "" && g.Hash != ms.cfg.Hash:
		return formationError("%s runs a version without --slots %s; update it", id, ms.cfg.Hash)
	case g.Cluster == "":
		return nil
	case !slices.Equal(sortedKeys(g.Members), initIDs(ms.cfg.Init)):
		return formationError("%s belongs to cluster %s of the members %v, this node was given %v; --init must be the same everywhere",
			id, g.Cluster, sortedKeys(g.Members), initIDs(ms.cfg.Init))
	case g.Cluster != clusterID(g.Members, clusterid.Hash(g.Cluster)):
		return formationError("%s names members that did not form its cluster, %s", id, g.Cluster)
	}
	return ms.checkHash(g.Cluster)
}

// checkHash refuses a cluster that has another hash than the required one.
func (ms *membership) checkHash(cluster string) error {
	has := clusterid.Hash(cluster)
	if cluster == "" || !ms.cfg.RequireHash || has == ms.cfg.Hash {
		return nil
	}
	return op.Invalid("slots", "%s", otherHash(ms.cfg.Hash.String(), has))
}

func otherHash(wanted string, has op.Hash) string {
	return fmt.Sprintf("is %s, but the cluster was formed with %s, and keeps that: leave out --slots, or convert the cluster as docs/reference/slots.md describes", wanted, has)
}

// firstMap plans a new cluster from the members that formed it.
func (ms *membership) firstMap(ctx context.Context) (placement.Map, error) {
	id := ms.cfg.Store.Identity()
	var nodes []placement.Node
	for _, name := range sortedKeys(id.Members) {
		addr, _ := ms.address(name)
		nodes = append(nodes, placement.Node{ID: name, Incarnation: id.Members[name], Peer: addr, Witness: slices.Contains(ms.witnesses, name)})
	}
	if len(nodes) > ms.cfg.Replicas {
		inParallel(nodes, func(i int, n placement.Node) { nodes[i].Zone = ms.zoneOf(ctx, n.ID) })
	}
	settings := placement.Settings{MaxBytes: op.DefaultMaxBytes, MaxValueBytes: op.MaxValueLimit}
	if ms.cfg.MemoryCopies != ms.cfg.Replicas {
		settings.MemoryCopies = ms.cfg.MemoryCopies
	}
	first, err := placement.New(id.Cluster, nodes, ms.cfg.Groups, ms.cfg.Replicas, settings)
	if ms.cfg.OneLeader {
		first = first.WithOneLeader()
	}
	if ms.cfg.Standalone && ms.cfg.Groups == 1 {
		first.Settings.MaxBytes *= defaultGroups // the cluster holds as much as in cluster mode
	}
	first.FeatureLevel = ms.cfg.Features.Newest
	first.Hash = clusterid.Hash(id.Cluster)
	first.Users = ms.cfg.Users
	first.Archive.AwaitsRestore = ms.wantsRestore() && first.FeatureLevel >= op.Transfers
	if first.FeatureLevel >= op.MemoryRules && (ms.cfg.Room > 0 || ms.cfg.MaxMemory > 0) {
		first.Settings.Automatic, first.Settings.MaxMemory = true, ms.cfg.MaxMemory
		for i := range first.Nodes {
			if !first.Nodes[i].Witness {
				first.Nodes[i].Room = ms.cfg.Room // until each node tells its own
			}
		}
	}
	if err == nil && first.FeatureLevel >= op.MemoryRules && ms.cfg.MaxMemoryPolicy != "" {
		var chosen placement.Map
		chosen, err = first.WithSetting("maxmemory-policy", ms.cfg.MaxMemoryPolicy)
		first.Settings = chosen.Settings
	}
	return first, err
}

// zoneOf asks a member for its zone. It returns "" if there is no answer: then replicas move once the member has told its zone.
func (ms *membership) zoneOf(ctx context.Context, node string) string {
	if node == ms.cfg.ID {
		return ms.cfg.Zone
	}
	ctx, cancel := context.WithTimeout(ctx, 2*callTimeout)
	defer cancel()
	for ctx.Err() == nil {
		var g greeting
		err := ms.peers.ask(ctx, node, callGreet, greeting{Hash: ms.cfg.Hash}, &g)
		if err == nil {
			return g.Zone
		}
		tasks.Pause(ctx, greetPeriod)
	}
	return ""
}

// clusterID returns the id of a cluster: a hash of its first members.
func clusterID(members map[string]string, hash op.Hash) string {
	h := sha256.New()
	for _, id := range sortedKeys(members) {
		fmt.Fprintf(h, "%d:%s=%s\n", len(id), id, members[id])
	}
	return clusterid.New(hex.EncodeToString(h.Sum(nil)[:8]), hash)
}

// Verify checks a node that says it is a member of this cluster.
func (n *Node) Verify(node, incarnation string) error {
	err := n.membership.verify(node, incarnation)
	if err != nil && n.cfg.Store.Identity().Cluster != "" { // it may have joined a moment ago
		n.cluster.outdated.Send()
		tasks.Pause(n.ctx, learnPause)
		err = n.membership.verify(node, incarnation)
	}
	return err
}

func (ms *membership) verify(node, incarnation string) error {
	known, ok := ms.cfg.Store.Identity().Members[node]
	if m := *ms.current(); m.Epoch != 0 && m.Epoch >= ms.cfg.Store.Identity().Joined {
		entry, found := m.Node(node)
		switch {
		case found && entry.State == placement.Lost && entry.Incarnation == incarnation:
			return fmt.Errorf("%s %s any more: %s, and other nodes have its replicas; start it with an empty data directory and --join", node, noMember, givenUp)
		case found:
			known, ok = entry.Incarnation, true
		case m.FeatureLevel >= op.Elastic:
			ok = false
		}
	}
	if !ok {
		return fmt.Errorf("%s %s", node, noMember)
	}
	if known != incarnation {
		return fmt.Errorf("%s has %s than the member with this name; restart it, and it rejoins", node, otherDirectory)
	}
	return nil
}

const (
	// noMember is in what a node tells one that is not in its cluster.
	noMember = "is no member of this cluster"
	// givenUp is in what it tells one whose data directory is not in the cluster any more. That stays so. Nodes of earlier releases match both texts.
	givenUp = "it was given up"
	// otherDirectory is in what all releases tell a node whose id belongs to another incarnation.
	otherDirectory = "another data directory"
)

// Address returns where a node listens for other nodes. It takes the address from the cluster map,
// or from Init if there is no map yet.
func (n *Node) Address(node string) (string, bool) { return n.membership.address(node) }

// address is [Node.Address].
func (ms *membership) address(node string) (string, bool) {
	if seed, ok := ms.seeds.Load().(map[string]string)[node]; ok && ms.current().Epoch < ms.cfg.Store.Identity().Joined {
		return seed, true
	}
	now := *ms.current()
	m, known := now.Node(node)
	if m.Peer != "" || now.Epoch != 0 && !known {
		return m.Peer, known
	}
	for _, m := range ms.cfg.Init {
		if m.ID == node {
			return m.Peer, true
		}
	}
	return "", false
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// checkIdentity checks before the start whether the node can run.
func (ms *membership) checkIdentity() error {
	id := ms.cfg.Store.Identity()
	if id.Cluster != "" && len(ms.cfg.Init) > 0 {
		ms.log.Info("--init is ignored: this node already belongs to a cluster", "cluster", id.Cluster)
	}
	if id.Cluster == "" && len(ms.cfg.Init) == 0 && len(ms.cfg.Join) == 0 && !ms.rejoining.Load() {
		return op.Invalid("init", "is needed for a new cluster, or --join for one that exists: the data directory belongs to no cluster yet")
	}
	return ms.checkHash(id.Cluster)
}
