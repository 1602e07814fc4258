package shard

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// peerClient calls HandleCall of other nodes.
type peerClient struct{ Peers }

// ask sends a document to node and decodes the answer into a, a pointer.
func (c *peerClient) ask(ctx context.Context, node string, kind callKind, q, a any) error {
	timeout := callTimeout
	if kind == callPropose || kind == callTransfer || kind == callBackup || kind == callReserve { // these wait for a quorum
		timeout = writeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	b, err := c.Call(ctx, node, append([]byte{byte(kind)}, op.EncodeDetail(q)...))
	if err != nil {
		return err
	}
	return op.DecodeDetail(b, a)
}

// askAny is ask for any node, also this one.
func (n *Node) askAny(ctx context.Context, node string, kind callKind, q, a any) error {
	if node != n.cfg.ID {
		return n.peers.ask(ctx, node, kind, q, a)
	}
	b, err := n.HandleCall(ctx, Caller{Node: node, Member: true}, append([]byte{byte(kind)}, op.EncodeDetail(q)...))
	if err != nil {
		return err
	}
	return op.DecodeDetail(b, a)
}

// change sends a change to node, which refuses it if it does not lead.
func (c *peerClient) change(ctx context.Context, node string, kind callKind, q any) (p meta.Result) {
	if err := c.ask(ctx, node, kind, q, &p); err != nil {
		return unanswered(node, err)
	}
	return p
}

// unanswered is the outcome of a change that was sent to node, if the call failed with err.
func unanswered(node string, err error) meta.Result {
	if notHandled(err) {
		return meta.Failed(op.Unavailable("node %s cannot be reached: %v", node, err))
	}
	return meta.Failed(op.UnknownOutcome("node %s did not answer: %v", node, err))
}

// notHandled reports whether a call that failed with err certainly had no effect.
func notHandled(err error) bool {
	var e interface{ NotHandled() bool }
	return errors.As(err, &e) && e.NotHandled()
}

// claim sends a call that consists of claims. Reads need these calls often. So they have a short
// encoding of their own.
func (c *peerClient) claim(ctx context.Context, node string, kind callKind, claims ...consensus.Claim) ([]byte, error) {
	b := []byte{byte(kind)}
	for _, x := range claims {
		b = binary.BigEndian.AppendUint64(b, x.Group)
		b = binary.BigEndian.AppendUint64(b, x.Term)
	}
	if quiet := c.Quiet(node); quiet != 0 { // so the other node knows this form
		b = binary.BigEndian.AppendUint64(b, quiet)
	}
	return c.Call(ctx, node, b)
}

// confirm asks a node which claims are still true there.
func (c *peerClient) confirm(ctx context.Context, node string, claims []consensus.Claim) []bool {
	reply, err := c.claim(ctx, node, callConfirm, claims...)
	if err != nil || len(reply) != len(claims) {
		return nil
	}
	yes := make([]bool, len(claims))
	for i := range yes {
		yes[i] = reply[i] == 1
	}
	return yes
}

// recall asks a replica to return its lease.
func (c *peerClient) recall(ctx context.Context, node string, group, term uint64) bool {
	reply, err := c.claim(ctx, node, callRecall, consensus.Claim{Group: group, Term: term})
	return err == nil && len(reply) == 1 && reply[0] == 1
}

// confirmed calls consensus.Host.Confirmed of another node.
func (c *peerClient) confirmed(ctx context.Context, node string, group, term uint64) (age time.Duration, free string, ok bool) {
	reply, err := c.claim(ctx, node, callConfirmed, consensus.Claim{Group: group, Term: term})
	if err != nil || len(reply) < 8 {
		return 0, "", false
	}
	return time.Duration(binary.BigEndian.Uint64(reply)), string(reply[8:]), true
}

// lease asks for leases of groups that node leads. The state of each must reach its index, and 0 says that
// there is no lease. now is that node's time.
func (c *peerClient) lease(ctx context.Context, node string, claims []consensus.Claim) (indexes []uint64, now int64) {
	reply, err := c.claim(ctx, node, callLease, claims...)
	if err != nil || len(reply) != 8*(len(claims)+1) {
		return nil, 0
	}
	now = int64(binary.BigEndian.Uint64(reply))
	indexes = make([]uint64, len(claims))
	for i := range indexes {
		indexes[i] = binary.BigEndian.Uint64(reply[8*(i+1):])
	}
	return indexes, now
}

// report sends a report to the host on another node.
func (c *peerClient) report(ctx context.Context, node string, report []byte) error {
	_, err := c.Call(ctx, node, append([]byte{byte(callReport)}, report...))
	return err
}

// latest asks node, which should lead, for the index and the time of the latest state. If the
// asker's own state is not the latest, the answer also has the results of the first reads.
func (c *peerClient) latest(ctx context.Context, node string, q question, reads []remoteRead) (latest op.Result, answers [][]byte, failed *op.Error) {
	b := []byte{byte(callLatest)}
	for _, field := range []uint64{q.group, q.term, q.applied} {
		b = binary.BigEndian.AppendUint64(b, field)
	}
	for i := 0; i < len(reads) && len(b) < questionBytes; i++ {
		var request []byte // empty if it asks for the state only
		if reads[i].req.Op != nil {
			request = reads[i].req.AppendTo(nil)
		}
		b = appendPart(b, request)
	}
	reply, err := c.Call(ctx, node, b)
	if err != nil {
		return latest, nil, &op.Error{Kind: op.KindUnavailable, Node: node, Message: fmt.Sprintf("%s did not answer: %v", node, err)}
	}
	parts, err := splitParts(reply)
	if err == nil && len(parts) > 0 {
		latest, err = op.DecodeResult(parts[0])
	}
	if err != nil || len(parts) == 0 {
		return latest, nil, &op.Error{Kind: op.KindUnavailable, Node: node, Message: fmt.Sprintf("the answer of %s is malformed: %v", node, err)}
	}
	return latest, parts[1:], latest.Err
}

// eligible reports whether node may lead instead of r, the leader's replica. Its replica must be up
// to date, its disk must take writes, and the node must run and not be stopping.
func (c *peerClient) eligible(ctx context.Context, node string, r *consensus.Replica) bool {
	if node == r.Leader() || !c.Reachable(node) {
		return false
	}
	var status op.NodeStatus
	if err := c.ask(ctx, node, callStatus, struct{}{}, &status); err != nil || status.State != health.StateUp {
		return false
	}
	s := health.ReplicaIn(status, r.Group())
	return s.Role == health.RoleFollower && s.Reason == "" && s.Applied+health.CloseBehind >= r.Applied()
}
