package shard

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

const (
	// maxForwarded is how many requests of other nodes are served at the same time. The network
	// limits their memory.
	maxForwarded = 1024
	// MaxCalls is how many calls the network must handle at the same time. So there is always room
	// for the short calls that confirm leaders.
	MaxCalls = 2 * maxForwarded
)

// Forward sends req to another node and returns the answer. If the request was not delivered, the
// error is "unavailable". If there is no answer, the outcome of a write is unknown, and a read is
// unavailable. Both errors name the node.
func (n *Node) Forward(ctx context.Context, node string, req op.Request) op.Result {
	return n.forwarder.forward(ctx, node, req)
}

// forwarder sends requests to other nodes, and serves those that they send.
type forwarder struct {
	ctx        context.Context // ends with the node
	peers      *peerClient
	background *tasks.Group
	current    func() *placement.Map
	serve      func(op.Request, op.Replier) // on this node

	serving atomic.Int64 // calls of other nodes
	batches bundles
}

// forward is [Node.Forward].
func (f *forwarder) forward(ctx context.Context, node string, req op.Request) op.Result {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout(req))
	defer cancel()
	b, err := f.peers.Call(ctx, node, req.AppendTo([]byte{byte(callServe)}))
	if err != nil {
		return op.Fail(noAnswer(lostKind(req), node, err))
	}
	return decodeAnswer(lostKind(req), node, b)
}

// forwardTimeout is how long to wait for an answer. If a repeat does no harm, it is short enough to try
// another node afterwards.
func forwardTimeout(req op.Request) time.Duration {
	switch {
	case op.Has(req.Op, op.ReadOnly):
		return readTimeout + time.Duration(op.PatienceOf(req.Op))*time.Millisecond
	case op.Has(req.Op, op.Repeatable), req.Session != 0:
		return callTimeout
	}
	return writeTimeout
}

// serveCall serves a request that another node has forwarded, and returns the encoded result.
func (f *forwarder) serveCall(ctx context.Context, request []byte) ([]byte, error) {
	answer := make(encodedReply, 1)
	defer f.serving.Add(-1)
	if f.serving.Add(1) > maxForwarded {
		answer.Reply(op.Fail(errTooManyForwarded()))
	} else {
		f.serveEncoded(request, answer)
	}
	select {
	case b := <-answer:
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func errTooManyForwarded() *op.Error {
	return op.Unavailable("%d requests from other nodes are in progress, the limit", maxForwarded)
}

// serveEncoded serves a request of another node. It does not forward the request again.
func (f *forwarder) serveEncoded(request []byte, reply op.Replier) {
	req, err := op.DecodeRequest(request)
	if err != nil {
		reply.Reply(op.Fail(op.Invalid("request", "%v", err)))
		return
	}
	f.serve(req, reply)
}

// encodedReply encodes an answer at once, since it must not keep the answer's memory.
type encodedReply chan []byte

func (r encodedReply) Reply(res op.Result) { r <- res.AppendTo(make([]byte, 0, encodedSize(&res))) }

// encodedSize is an estimate. A buffer that grows step by step would copy large answers several times.
func encodedSize(res *op.Result) int { return res.Payload() + 64*(1+len(res.Items)) }

// decodeAnswer returns the result that node has sent. If that is malformed, the error has the kind lost.
func decodeAnswer(lost op.Kind, node string, b []byte) op.Result {
	res, err := op.DecodeResult(b)
	if err != nil {
		return op.Fail(noAnswer(lost, node, err))
	}
	return res
}

// lostKind is the outcome of a request whose answer is lost.
func lostKind(req op.Request) op.Kind {
	if op.Has(req.Op, op.ReadOnly) {
		return op.KindUnavailable
	}
	return op.KindUnknown
}

// noAnswer is the error if node did not answer a request. It has the kind lost, unless the request was not delivered.
func noAnswer(lost op.Kind, node string, err error) *op.Error {
	if notHandled(err) {
		return &op.Error{Kind: op.KindUnavailable, Node: node, Message: fmt.Sprintf("%s cannot be reached: %v", node, err)}
	}
	return &op.Error{Kind: lost, Node: node, Message: fmt.Sprintf("%s did not answer: %v", node, err)}
}
