package reads

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/routing"
)

// question asks the leader of a group for the latest state. It has the group, the term and the
// applied index, eight bytes each. Any number of requests follow.
type question struct {
	group   uint64
	term    uint64 // of the asker's replica, or 0 if it has none; counts as a vote for the leader
	applied uint64 // by the asker's replica, or 0 if it has none
}

// newQuestion returns a question that is valid for all reads that arrived before it.
func newQuestion(group uint64, r *Replica) question {
	if r == nil {
		return question{group: group}
	}
	return question{group, r.group.Raft.Vouch(), r.group.FSM.Applied()}
}

// askLatest asks node, which should lead, for the index and the time of the latest state. If the
// asker's own state is not the latest, the answer also has the results of the first reads.
func askLatest(ctx context.Context, peers *peercall.Client, node string, q question, reads []remoteRead) (latest op.Result, answers [][]byte, failed *op.Error) {
	b := []byte{byte(peercall.Latest)}
	for _, field := range []uint64{q.group, q.term, q.applied} {
		b = binary.BigEndian.AppendUint64(b, field)
	}
	for i := 0; i < len(reads) && len(b) < questionBytes; i++ {
		var request []byte // empty if it asks for the state only
		if reads[i].req.Op != nil {
			request = reads[i].req.AppendTo(nil)
		}
		b = fields.AppendBytes(b, request)
	}
	reply, err := peers.Call(ctx, node, b)
	if err != nil {
		return latest, nil, &op.Error{Kind: op.KindUnavailable, Node: node, Message: fmt.Sprintf("%s did not answer: %v", node, err)}
	}
	parts, err := peercall.SplitParts(reply)
	if err == nil && len(parts) > 0 {
		latest, err = op.DecodeResult(parts[0])
	}
	if err != nil || len(parts) == 0 {
		return latest, nil, &op.Error{Kind: op.KindUnavailable, Node: node, Message: fmt.Sprintf("the answer of %s is malformed: %v", node, err)}
	}
	return latest, parts[1:], latest.Err
}

// HandleLatest answers a question from another node.
func (rd *Reader) HandleLatest(ctx context.Context, from peercall.Sender, body []byte) ([]byte, error) {
	if len(body) < 24 {
		return nil, peercall.ErrShort
	}
	q := question{binary.BigEndian.Uint64(body), binary.BigEndian.Uint64(body[8:]), binary.BigEndian.Uint64(body[16:])}
	requests, err := peercall.SplitParts(body[24:])
	if err != nil {
		return nil, err
	}
	r := rd.Replicas.Reads(q.group)
	if r == nil {
		return peercall.AppendResult(nil, op.Fail(rd.Leaders.Redirect(rd.Map(), q.group))), nil
	}
	if answers, ok := r.handleFresh(ctx, rd.Answers, requests); ok {
		return answers, nil
	}
	index, err := r.group.Raft.ReadIndexFor(ctx, from.Node, q.term)
	if err != nil {
		return peercall.AppendResult(nil, op.Fail(r.readIndexError(err))), nil
	}
	latest := op.Result{Index: index, Number: rd.Clock()}
	if q.applied >= index {
		return peercall.AppendResult(nil, latest), nil
	}
	if err := r.group.FSM.Wait(ctx, index); err != nil {
		return nil, err
	}
	answer := r.newLatestAnswer(ctx, rd.Answers, latest)
	for i := 0; i < len(requests) && !answer.isFull(); i++ {
		if len(requests[i]) == 0 {
			answer.encoded = fields.AppendBytes(answer.encoded, "")
		} else {
			answer.Reply(r.readFor(requests[i], latest.Number, answer))
		}
	}
	return answer.encoded, nil
}

// handleFresh answers reads at level Fresh for a neighbour, without asking others. It returns false if that is not possible for all of
// them.
func (r *Replica) handleFresh(ctx context.Context, memory *budget.Budget, requests [][]byte) (answers []byte, ok bool) {
	answer := r.newLatestAnswer(ctx, memory, op.Result{})
	for i := 0; i < len(requests) && !answer.isFull(); i++ {
		req, err := r.decodeRead(requests[i])
		if err != nil || req.Level != op.Fresh {
			return nil, false
		}
		res, here := r.readLeased(req.Op.(op.Read), req.NoTouch, answer)
		if !here {
			return nil, false
		}
		answer.Reply(res)
	}
	return answer.encoded, len(requests) > 0
}

// readFor answers an encoded request from another node.
func (r *Replica) readFor(request []byte, now int64, reply op.Replier) op.Result {
	req, err := r.decodeRead(request)
	if err != nil {
		return op.Fail(err)
	}
	return r.readLatest(req, now, reply)
}

// decodeRead decodes a request from another node, which must be a read of this group.
func (r *Replica) decodeRead(request []byte) (op.Request, *op.Error) {
	req, err := opcodec.DecodeRequest(request)
	if err != nil {
		return req, op.Invalid("request", "%v", err)
	}
	m := r.group.Map()
	if err := routing.Admit(m, req); err != nil {
		return req, err
	}
	o, reads := req.Op.(op.Read)
	if !reads {
		return req, op.Invalid("code", "%s is not a read", req.Op.Code())
	}
	if id, err := routing.GroupOf(m, o); err != nil || id != r.group.ID {
		return req, r.group.NotLeaderError()
	}
	return req, nil
}

// readLatest answers a read from a state that is the latest at the leader's time now. If a
// transaction may change the result, the leader must answer: it waits for the transaction.
func (r *Replica) readLatest(req op.Request, now int64, reply op.Replier) op.Result {
	res, _, released := r.group.FSM.Reads().ReadFinished(nil, req.Op.(op.Read), raftfsm.AllPrepared, r.reading(now, req.NoTouch, reply))
	if released != nil {
		return op.Fail(r.group.WrongNodeError(r.group.Raft.Leader(), "the leader must wait for a transaction that may change what is read"))
	}
	return res
}
