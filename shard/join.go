package shard

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A node joins a cluster by asking any of its nodes. The meta group adds it to the cluster map, and its leader sends the
// node everything else.

// application is what a node tells of itself when it wants to join. The handshake has its id and incarnation.
type application struct {
	Native   string       `codec:"native"`
	Peer     string       `codec:"peer"`
	Zone     string       `codec:"zone"`
	Room     int64        `codec:"room,omitempty"`
	Witness  bool         `codec:"witness,omitempty"`
	Features featureRange `codec:"features"`
	Slots    string       `codec:"slots,omitempty"` // the hash that the cluster must have; "" is any

	Damaged bool   `codec:"damaged,omitempty"` // the node has files, and sets them aside if it is admitted
	Cluster string `codec:"cluster,omitempty"` // to which they belong, if that is known
}

// featureRange is shard.Features. The names of its fields are part of the wire format.
type featureRange struct{ Oldest, Newest uint64 }

// welcome is the answer.
type welcome struct {
	Refusal string            `codec:"refusal"` // why the node can never join as it is; "" if it can
	Busy    string            `codec:"busy"`    // why it cannot join now
	Cluster string            `codec:"cluster"`
	Epoch   uint64            `codec:"epoch"`   // at which it has joined
	Members map[string]string `codec:"members"` // all nodes, with their incarnations
	Peers   map[string]string `codec:"peers"`   // the addresses of some

	Starting bool `codec:"starting,omitempty"` // it is Busy because the answering node has not started
}

// applicant sends this node's application.
type applicant struct {
	self     placement.Node
	features featureRange
	flags    formation.Flags
	peers    *peerClient
}

// apply asks at addresses of one cluster in turn. It returns the first admission or refusal with its address, or else why they are busy.
func (ap applicant) apply(ctx context.Context, via []string, disk formation.Disk) (_ welcome, address string) {
	a := application{
		Native: ap.self.Native, Peer: ap.self.Peer, Zone: ap.self.Zone, Room: ap.self.Room, Witness: ap.self.Witness, Features: ap.features,
		Damaged: disk.Damage != nil, Cluster: disk.Map.Cluster,
	}
	if ap.flags.RequireHash {
		a.Slots = ap.flags.Hash.String()
	}
	var fromMember, last string // the reason of a running member says most
	for _, address := range via {
		var w welcome
		err := ap.peers.askAt(ctx, address, callJoin, a, &w)
		switch {
		case err != nil:
			last = fmt.Sprintf("%s does not answer: %v", address, err)
		case strings.Contains(w.Refusal, formation.OtherDirectory): // an older version, which waits for an operator
			fromMember = cmp.Or(fromMember, w.Refusal)
		case w.Starting:
			last = w.Busy
		case w.Busy != "":
			fromMember = cmp.Or(fromMember, w.Busy)
		case w.Refusal != "" || len(w.Members) > 0:
			return w, address
		}
	}
	return welcome{Busy: cmp.Or(fromMember, last, "the cluster names no members")}, ""
}

// admissionConfig has the dependencies of [newAdmission].
type admissionConfig struct {
	self     string
	log      *slog.Logger
	store    identityStore
	peers    *peerClient
	health   *health.Monitor
	statuses func(ctx context.Context, nodes []string) []op.NodeStatus
	current  func() *placement.Map
	meta     func() *metaReplica // nil before the node has started
	awaited  func() string       // why the node has not started
}

// admission answers the applications of other nodes.
type admission struct {
	admissionConfig

	replacing atomic.Bool // a replacement is in progress, see replaceMember
}

// newAdmission returns the part of a node that lets other nodes join and rejoin.
func newAdmission(c admissionConfig) *admission {
	return &admission{admissionConfig: c}
}

// admit answers a node that wants to join.
func (ad *admission) admit(ctx context.Context, from sender, a application) welcome {
	id, m := ad.store.Identity(), *ad.current()
	old, listed := m.Node(from.Node)
	switch {
	case id.Cluster == "" || m.Epoch == 0 || ad.meta() == nil:
		return welcome{Busy: ad.awaited(), Starting: true}
	case a.Damaged && (!listed || a.Cluster != "" && a.Cluster != id.Cluster):
		return welcome{Refusal: "the damaged data directory belongs to no member of this cluster: empty it to add the node"}
	case listed && old.Incarnation == from.Incarnation && old.Joined == 0: // it needs the first voters, which a welcome does not have
		return welcome{Busy: from.Node + " is a founder that has never run: give it the address of another founder, or empty its data directory"}
	case !compat.At(m.FeatureLevel).Elastic:
		return welcome{Refusal: "the cluster is at an older feature level, at which no node can join: update all nodes, then run ringraft cluster upgrade"}
	case !compat.Allows(a.Features.Newest, m.FeatureLevel):
		return welcome{Refusal: fmt.Sprintf("the cluster is at feature level %d, and this version knows levels up to %d: install the version of the other nodes",
			m.FeatureLevel, a.Features.Newest)}
	case a.Witness && !compat.At(m.FeatureLevel).ColdReplicas:
		return welcome{Refusal: fmt.Sprintf("a witness needs feature level %d: update all nodes, then run ringraft cluster upgrade", op.ColdReplicas)}
	case a.Slots != "" && a.Slots != m.Hash.String():
		return welcome{Refusal: "--slots " + formation.OtherHash(a.Slots, m.Hash)}
	case a.Peer == "" || a.Native == "":
		return welcome{Refusal: "the node names no addresses"}
	}
	joined := atLevel(placement.Node{ID: from.Node, Incarnation: from.Incarnation, Native: a.Native, Peer: a.Peer, Zone: a.Zone, Room: a.Room, Witness: a.Witness}, ad.current())
	var result meta.Result
	if listed && old.Incarnation != from.Incarnation && (old.State != placement.Lost || a.Damaged) {
		result = ad.readmit(ctx, joined)
	} else {
		result = ad.meta().changeRepeatedly(ctx, meta.Command{Join: &joined})
	}
	if err := result.Err(); err.Is(op.ErrRefused) {
		return welcome{Refusal: err.Message}
	} else if err != nil {
		return welcome{Busy: err.Message}
	}
	w := welcome{Cluster: id.Cluster, Members: map[string]string{}, Peers: map[string]string{}}
	m = *ad.current()
	now, known := m.Node(from.Node)
	if !known || now.Incarnation != from.Incarnation {
		return welcome{Busy: "this node has not heard of the new one yet"}
	}
	w.Epoch = now.Joined
	for _, other := range m.Nodes { // any of them may lead the meta group by the time when it sends the map
		w.Members[other.ID] = other.Incarnation
		if slices.Contains(m.Voters(), other.ID) {
			w.Peers[other.ID] = other.Peer
		}
	}
	return w
}
