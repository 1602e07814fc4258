package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A node joins a cluster by asking any of its nodes. The meta group adds it to the cluster map, and its leader sends the
// node everything else.

// application is what a node tells of itself when it wants to join. The handshake has its id and incarnation.
type application struct {
	Native   string   `codec:"native"`
	Peer     string   `codec:"peer"`
	Zone     string   `codec:"zone"`
	Room     int64    `codec:"room,omitempty"`
	Witness  bool     `codec:"witness,omitempty"`
	Features Features `codec:"features"`
	Slots    string   `codec:"slots,omitempty"` // the hash that the cluster must have; "" is any

	Damaged bool   `codec:"damaged,omitempty"` // the node has files, and sets them aside if it is admitted
	Cluster string `codec:"cluster,omitempty"` // to which they belong, if that is known
}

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

// joinPause is the time between two rounds of questions.
const joinPause = 500 * time.Millisecond

// join makes this node a member of the cluster to which its contacts belong. It waits until one of them answers, or
// until ctx ends.
func (ms *membership) join(ctx context.Context) error {
	self := ms.cfg.Store.Identity()
	a := application{Native: ms.cfg.Native, Peer: ms.cfg.Peer, Zone: ms.cfg.Zone, Room: ms.cfg.Room, Witness: ms.cfg.Witness, Features: ms.cfg.Features}
	if ms.cfg.RequireHash {
		a.Slots = ms.cfg.Hash.String()
	}
	a.Damaged = damageOf(ms.cfg.Store) != nil
	a.Cluster = ms.current().Cluster
	for {
		last := "--join names no other node"
		fromMember := "" // the reason of a member says more than that of other nodes
		for _, address := range ms.contacts() {
			var w welcome
			err := ms.peers.askAt(ctx, address, callJoin, a, &w)
			switch {
			case err != nil:
				last = fmt.Sprintf("%s does not answer: %v", address, err)
				continue
			case strings.Contains(w.Refusal, otherDirectory): // an older version, which waits for an operator
				fromMember = cmp.Or(fromMember, w.Refusal)
				continue
			case w.Starting:
				last = w.Busy
				continue
			case w.Refusal != "":
				return formationError("%s says: %s", address, w.Refusal)
			case w.Busy != "":
				fromMember = cmp.Or(fromMember, w.Busy)
				continue
			case len(w.Members) == 0:
				last = address + " names no members of its cluster"
				continue
			}
			if err := ms.checkHash(w.Cluster); err != nil { // an older version ignores Slots
				return err
			}
			w.Members[self.Node] = self.Incarnation
			ms.seeds.Store(w.Peers)
			return ms.cfg.Store.Join(w.Cluster, w.Members, w.Epoch)
		}
		last = cmp.Or(fromMember, last)
		ms.noteWaiting(last)
		if !tasks.Pause(ctx, joinPause) {
			return fmt.Errorf("joining the cluster: %s: %w", last, ctx.Err())
		}
	}
}

// admit answers a node that wants to join.
func (ms *membership) admit(ctx context.Context, from Caller, a application) welcome {
	id, m := ms.cfg.Store.Identity(), *ms.current()
	old, listed := m.Node(from.Node)
	switch {
	case ms.waiting.Load() != nil:
		return welcome{Busy: id.Node + " waits to join, too", Starting: true}
	case id.Cluster == "" || m.Epoch == 0 || !ms.started():
		return welcome{Busy: ms.awaited(), Starting: true}
	case a.Damaged && (!listed || a.Cluster != "" && a.Cluster != id.Cluster):
		return welcome{Refusal: "the damaged data directory belongs to no member of this cluster: empty it to add the node"}
	case m.FeatureLevel < op.Elastic:
		return welcome{Refusal: "the cluster is at an older feature level, at which no node can join: update all nodes, then run ringraft cluster upgrade"}
	case a.Features.Newest < m.FeatureLevel:
		return welcome{Refusal: fmt.Sprintf("the cluster is at feature level %d, and this version knows levels up to %d: install the version of the other nodes",
			m.FeatureLevel, a.Features.Newest)}
	case a.Witness && m.FeatureLevel < op.ColdReplicas:
		return welcome{Refusal: fmt.Sprintf("a witness needs feature level %d: update all nodes, then run ringraft cluster upgrade", op.ColdReplicas)}
	case a.Slots != "" && a.Slots != m.Hash.String():
		return welcome{Refusal: "--slots " + otherHash(a.Slots, m.Hash)}
	case a.Peer == "" || a.Native == "":
		return welcome{Refusal: "the node names no addresses"}
	}
	joined := atLevel(placement.Node{ID: from.Node, Incarnation: from.Incarnation, Native: a.Native, Peer: a.Peer, Zone: a.Zone, Room: a.Room, Witness: a.Witness}, ms.current())
	var result meta.Result
	if listed && old.Incarnation != from.Incarnation && (old.State != placement.Lost || a.Damaged) {
		result = ms.readmit(ctx, joined)
	} else {
		result = ms.changeMap(ctx, meta.Command{Join: &joined})
	}
	if err := result.Err(); err.Is(op.ErrRefused) {
		return welcome{Refusal: err.Message}
	} else if err != nil {
		return welcome{Busy: err.Message}
	}
	w := welcome{Cluster: id.Cluster, Members: map[string]string{}, Peers: map[string]string{}}
	m = *ms.current()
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

// ErrRemoved ends a node that is not in the cluster any more.
var ErrRemoved = errors.New("this node was removed from the cluster; to add it again, start it with an empty data directory and --join")

// expelledLooks is how often in a row, once in a second, most voters of the meta group must refuse a node until it ends. A node
// that has just joined is refused for a moment, too.
const expelledLooks = 10

// checkExpelled ends this node if it was removed while it was away. Then it gets no map that would tell it.
func (ms *membership) checkExpelled() {
	voters, refusing := ms.current().Voters(), 0
	for _, node := range voters {
		why := ms.peers.Refusal(node)
		if strings.Contains(why, givenUp) { // also if most voters do not know it: see recover.go
			ms.fail(ErrRemoved)
			return
		}
		if strings.Contains(why, noMember) {
			refusing++
		}
	}
	if refusing <= len(voters)/2 {
		ms.refused = 0
	} else if ms.refused++; ms.refused == expelledLooks {
		ms.fail(ErrRemoved)
	}
}
