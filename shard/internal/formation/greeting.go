package formation

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// Greeting is what a node tells of itself. The asker sends one with only Hash and Peer.
type Greeting struct {
	Node        string            `codec:"node"`
	Incarnation string            `codec:"incarnation"`
	Cluster     string            `codec:"cluster"`        // told only to members
	Members     map[string]string `codec:"members"`        // the founders' incarnations; told only by a founder to a founder
	Init        []string          `codec:"init"`           // the sorted founders of a node without a cluster
	Refusal     string            `codec:"refusal"`        // why the asker cannot form a cluster with this node
	Hash        op.Hash           `codec:"hash,omitempty"` // that a node without a cluster wants
	Zone        string            `codec:"zone,omitempty"`
	Witness     bool              `codec:"witness,omitempty"`
	Restore     bool              `codec:"restore,omitempty"` // see Flags

	Machine     string `codec:"machine,omitempty"`
	Fingerprint string `codec:"fingerprint,omitempty"` // tells clusters apart without revealing their ids
	SameAddress bool   `codec:"sameAddress,omitempty"` // the cluster lists the asker's id at the asker's address
	AskerRan    bool   `codec:"askerRan,omitempty"`    // the asker's incarnation may have voted in the cluster
	// RaisesLevel says that the program raises a cluster that is too old. Release 1.5 and earlier ones serve it instead.
	RaisesLevel bool `codec:"raisesLevel,omitempty"`

	// Only members get these.
	Peer      string            `codec:"peer,omitempty"`      // the node's own address
	Epoch     uint64            `codec:"epoch,omitempty"`     // of its map
	Addresses map[string]string `codec:"addresses,omitempty"` // where it dials the other members
}

// Asker is the node that greets. The handshake has checked its id.
type Asker struct {
	Node, Incarnation string
	Member            bool
	Peer              string
	Hash              op.Hash
}

// Greet answers another node. An incarnation proves who a member is. So only a node that proves its own learns one or, before the
// cluster has formed, a node in Init.
func (f Facts) Greet(asker Asker) Greeting {
	g := Greeting{Node: f.Flags.Node, Witness: f.Flags.Witness, Restore: f.Flags.Restore, RaisesLevel: true}
	switch {
	case f.Disk.Cluster != "":
		f.greetAsMember(asker, &g)
	case f.SawCluster || f.Disk.Damage != nil:
		g.Refusal = fmt.Sprintf("%s %s a cluster that knows it with %s", g.Node, waitsToRejoin, OtherDirectory)
	case len(f.Flags.Init) > 0 && asker.Hash != f.Flags.Hash:
		g.Refusal = fmt.Sprintf("%s would form the cluster with --slots %s, and %s with --slots %s; give all members the same version and the same --slots",
			g.Node, f.Flags.Hash, asker.Node, asker.Hash)
	default:
		g.Hash = f.Flags.Hash
		g.Init = f.Flags.founders()
		if slices.Contains(g.Init, asker.Node) {
			g.Incarnation = f.Disk.Incarnation
			g.Zone = f.Flags.Zone
			g.Machine = f.Flags.Machine
		}
	}
	return g
}

func (f Facts) greetAsMember(asker Asker, g *Greeting) {
	remembered, wasListed := f.Disk.Members[asker.Node]
	entry, listed := f.Disk.Map.Node(asker.Node)
	isRemembered := wasListed && remembered == asker.Incarnation
	isCurrent := listed && entry.Incarnation == asker.Incarnation
	isFellowFounder := isRemembered && f.Disk.Joined == 0
	isAwaited := isCurrent && entry.Native == "" && entry.State != placement.Lost

	g.Fingerprint = fingerprint(f.Disk.Cluster)
	g.SameAddress = listed && entry.Peer == asker.Peer
	g.AskerRan = f.Disk.hasOwnMap() && (isRemembered || isCurrent) && !isAwaited
	switch {
	case asker.Member || isFellowFounder:
		g.Incarnation = f.Disk.Incarnation
		g.Cluster = f.Disk.Cluster
		g.Zone = f.Flags.Zone
		g.Machine = f.Flags.Machine
		g.Peer = f.Flags.Peer
		g.Epoch = f.Disk.Map.Epoch
		if isFellowFounder {
			g.Members = f.Disk.Members
		}
	case listed || wasListed:
		g.Refusal = fmt.Sprintf("%s belongs to a cluster and knows %s with %s; an emptied node must not come back under its old id: "+
			"restore its directory as it was or, if that is gone, run ringraft cluster replace %[2]s, and start it with --join instead of --init",
			g.Node, asker.Node, OtherDirectory)
	default:
		g.Refusal = fmt.Sprintf("%s belongs to a cluster of which this node is no member; --init forms new clusters only", g.Node)
	}
}

func fingerprint(cluster string) string {
	sum := sha256.Sum256([]byte("fingerprint " + cluster))
	return hex.EncodeToString(sum[:6])
}

// hasCluster reports whether the node is a member of any cluster.
func (g Greeting) hasCluster() bool {
	return g.Cluster != "" || strings.Contains(g.Refusal, "belongs to a cluster")
}

// provesCluster reports whether a cluster exists that has the asker's id, or that of the empty node that answers.
func (g Greeting) provesCluster() bool {
	return g.Cluster != "" || strings.Contains(g.Refusal, OtherDirectory)
}
