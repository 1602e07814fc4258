package shard

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// callKind is the kind of a request from another node. Requests and answers consist of a byte for
// the kind and a document in MessagePack.
type callKind byte

const (
	callGreet    callKind = 1  // to form a cluster: an empty greeting → greeting; also for non-members
	callConfirm  callKind = 2  // are these terms still yours? → yes or no, a byte each
	callDigest   callKind = 3  // your digest at an index: digestQuestion → digestAnswer
	callTouch    callKind = 4  // keys that reads used: touchRequest → nothing
	callStatus   callKind = 5  // nothing → op.NodeStatus
	callPropose  callKind = 6  // a meta.Command for the meta leader → proposal
	callTransfer callKind = 7  // an op.Transfer for a group's leader → proposal
	callLatest   callKind = 8  // a question and reads, for a group's leader → see remoteread.go
	callServe    callKind = 9  // an op.Request → op.Result
	callReport   callKind = 10 // a report that a node is gone, or back → nothing
	callFront    callKind = 25 // a message from a front to the same front of another node → its answer
	callHotKeys  callKind = 28 // nothing → op.NodeHotKeys
	callBundle   callKind = 29 // several op.Request → an op.Result for each; see bundles.go
	callReserve  callKind = 31 // for a group's leader: a reservationCall → reservationAnswer
	callAnnounce callKind = 32 // the id of a group, for its leader: tell my replica now what is committed → whether there is a replica

	// These and callConfirm consist of claims: a group and a term each. The number of the sender's quiet
	// connection to this node can follow. All numbers have eight bytes.
	callConfirmed callKind = 12 // when did you last confirm an older term? → the time since then in ns, and a node or "". See consensus
	callRecall    callKind = 13 // return your lease → yes or no
	callLease     callKind = 14 // for the leader of the groups: the sender wants leases → this node's time, and an index each
)

// Calls about the members of the cluster.
const (
	callJoin    callKind = 15 // to join the cluster: an application → welcome; also for non-members
	callGroup   callKind = 16 // the id of a group, for the meta leader → what the newest map says of it
	callMap     callKind = 18 // the epoch of the caller's map → a newer one, or nothing
	callBackup  callKind = 30 // for a group's leader: a backupCall → backupAnswer. Release 1.0.0 has 19 instead
	callSaved   callKind = 20 // an op.ReadSaved for this node → savedPart
	callSeed    callKind = 23 // create a replica of a new group: a seeding → childReplica
	callInherit callKind = 24 // entries for a new group, and how far is it? An inheritance → childReplica
	callSettle  callKind = 17 // has your replica caught up? A settling → bool
)

// Caller is the node that sends a call. The handshake has verified it.
type Caller struct {
	Node, Incarnation string
	Member            bool // of this node's cluster
}

type touchRequest struct {
	Group uint64   `codec:"group"`
	Keys  [][]byte `codec:"keys"`
}

// errStranger refuses a call from outside the cluster.
var errStranger = errors.New("only members of the cluster may send this call")

// errNoFront refuses a message for a front that this node does not have.
var errNoFront = errors.New("this node does not serve such clients")

// errShortCall refuses a call that ends too early.
var errShortCall = errors.New("the call is shorter than it says")

// startingError refuses a call that arrives before Start has ended.
type startingError string

func (e startingError) Error() string { return string(e) }

// Refused tells the network that the call has had no effect.
func (startingError) Refused() bool { return true }

// NotHandled tells callers on this node the same.
func (startingError) NotHandled() bool { return true }

// HandleCall answers a call from another node.
func (n *Node) HandleCall(ctx context.Context, from Caller, request []byte) ([]byte, error) {
	if len(request) == 0 {
		return nil, errors.New("the call is empty")
	}
	kind, body := callKind(request[0]), request[1:]
	if kind == callGreet {
		return answer(body, func(greeting) greeting { return n.membership.greet(from) })
	}
	if kind == callJoin {
		return answer(body, func(a application) welcome { return n.membership.admit(ctx, from, a) })
	}
	if !from.Member {
		return nil, errStranger
	}
	if n.meta.Load() == nil && kind != callStatus && kind != callMap { // these two need nothing that Start sets up
		return nil, startingError(n.awaited())
	}
	switch kind {
	case callConfirm, callLease, callConfirmed, callRecall:
		claims, quiet := decodeClaims(body)
		if len(claims) == 0 {
			return nil, errShortCall
		}
		return n.answerClaims(ctx, from, kind, claims, quiet), nil
	case callLatest:
		return n.reader.handleLatest(ctx, from, body)
	case callServe:
		return n.forwarder.serveCall(ctx, body)
	case callBundle:
		return n.forwarder.serveBatch(ctx, body)
	case callReserve:
		return answer(body, func(c reservationCall) reservationAnswer { return n.replicas.group(c.Group).reserve(ctx, from.Node, c) })
	case callAnnounce:
		return answer(body, func(id uint64) bool {
			g := n.replicas.group(id)
			if g != nil {
				g.replica.Announce(from.Node)
			}
			return g != nil
		})
	case callReport:
		return nil, n.host.HearReport(from.Node, body)
	case callDigest:
		return answer(body, n.replicas.digestAt)
	case callTouch:
		return answer(body, n.replicas.takeTouches)
	case callFront:
		return n.hearFront(from.Node, body)
	case callStatus:
		return op.EncodeDetail(n.Status()), nil
	case callHotKeys:
		return op.EncodeDetail(n.admin.hotKeys()), nil
	case callPropose:
		return answer(body, func(c meta.Command) meta.Result { return n.meta.Load().propose(ctx, c) })
	case callGroup:
		return answer(body, func(id uint64) placement.Group { return n.meta.Load().latestGroup(ctx, id) })
	case callMap:
		return answer(body, n.cluster.newerMap)
	case callBackup:
		return answer(body, func(c backupCall) backupAnswer { return n.backups.handleStep(ctx, c) })
	case callSaved:
		return answer(body, func(o op.ReadSaved) savedPart { return n.copies.read(ctx, o) })
	case callSeed:
		return answer(body, n.children.seed)
	case callInherit:
		return answer(body, func(q inheritance) childReplica { return n.children.inherit(ctx, q) })
	case callSettle:
		return answer(body, n.settle)
	case callTransfer:
		return answer(body, func(o op.Transfer) meta.Result { return n.admin.transferHere(ctx, o) })
	}
	return nil, fmt.Errorf("call kind %d %s", kind, unknownCall)
}

// unknownCall is in the error that every version has for a call of a later one.
const unknownCall = "is unknown here"

// answer decodes the document of a call, passes it to handle, and encodes the result.
func answer[Q, A any](body []byte, handle func(Q) A) ([]byte, error) {
	var q Q
	if err := op.DecodeDetail(body, &q); err != nil {
		return nil, fmt.Errorf("malformed call: %w", err)
	}
	return op.EncodeDetail(handle(q)), nil
}

// decodeClaims returns no claims if b is malformed.
func decodeClaims(b []byte) (claims []consensus.Claim, quiet uint64) {
	for ; len(b) >= 16; b = b[16:] {
		claims = append(claims, consensus.Claim{Group: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:])})
	}
	switch len(b) {
	case 0:
		return claims, 0
	case 8:
		return claims, binary.BigEndian.Uint64(b)
	}
	return nil, 0
}

// answerClaims answers a call that consists of claims. There is at least one.
func (n *Node) answerClaims(ctx context.Context, from Caller, kind callKind, claims []consensus.Claim, quiet uint64) (answer []byte) {
	first := claims[0]
	switch kind {
	case callConfirm:
		for _, c := range claims {
			answer = append(answer, yesOrNo(n.host.InTerm(c, from.Node, quiet)))
		}
	case callRecall:
		answer = []byte{yesOrNo(n.host.ReturnLease(first.Group, first.Term))}
	case callConfirmed:
		if age, free, ok := n.host.Confirmed(first.Group, first.Term); ok {
			answer = append(binary.BigEndian.AppendUint64(nil, uint64(age)), free...)
		}
	case callLease:
		indexes := n.host.GrantLeases(ctx, from.Node, claims, quiet)
		answer = binary.BigEndian.AppendUint64(nil, uint64(n.cfg.Clock()))
		for _, index := range indexes {
			answer = binary.BigEndian.AppendUint64(answer, index)
		}
	}
	return answer
}

func yesOrNo(yes bool) byte {
	if yes {
		return 1
	}
	return 0
}

// takeTouches queues touches from reads on another node.
func (rs *replicaSet) takeTouches(t touchRequest) struct{} {
	if g := rs.group(t.Group); g != nil && g.replica.Leads() {
		for _, key := range t.Keys {
			g.touches.add(key)
		}
	}
	return struct{}{}
}
