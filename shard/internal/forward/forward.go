package forward

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/heaplimit"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// Config has the dependencies of [New].
type Config struct {
	Context    context.Context // ends with the node
	Peers      *peercall.Client
	Background *tasks.Group
	Leader     func(group uint64) (node string, leadership context.Context)
	Serve      func(op.Request, op.Replier) // on this node
	MaxWaits   int64                        // how many forwarded reads may wait for a change
	Answers    *budget.Budget               // for the long answers to forwarded reads, see package answermemory
}

// Forwarder sends requests to other nodes, and serves those that they send.
type Forwarder struct {
	Config

	serving atomic.Int64 // calls of other nodes
	waiting atomic.Int64 // further ones, which wait for a change
	batches openBatches
	Sent    atomic.Int64 // requests of clients that went to other nodes, see RequestsIn
}

// New returns a forwarder without open batches.
func New(c Config) *Forwarder {
	return &Forwarder{Config: c, batches: openBatches{open: map[destination]*writeBatch{}}}
}

const (
	// MaxCalls is how many requests of other nodes are served at the same time. The network
	// limits their memory.
	MaxCalls = 1024
	// leaderTimeout is how long a write that may be repeated waits for a node that still leads.
	leaderTimeout = 2 * time.Second
)

// Forward implements shard.Front.Forward.
func (f *Forwarder) Forward(ctx context.Context, node string, req op.Request) op.Result {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout(req))
	defer cancel()
	f.Sent.Add(RequestsIn(req.Op))
	call := f.Peers.Call
	if !op.Has(req.Op, op.ReadOnly) && origin.Of(ctx) != nil {
		call = func(ctx context.Context, node string, request []byte) ([]byte, error) {
			return f.Peers.CallPromptly(ctx, node, request, begun)
		}
	}
	lost := lostKind(req) // now, so that a long command is garbage once it is encoded
	b, err := call(ctx, node, encodeCall(req))
	if err != nil {
		return op.Fail(peercall.NoAnswerError(lost, node, err))
	}
	return peercall.DecodeAnswer(lost, node, b)
}

// ownerSize is that of op.Request.Owner in a call.
const ownerSize = 8

// encodeCall returns the call for a request. One with an owner needs compat.Facts.RelayedOwners.
func encodeCall(req op.Request) []byte {
	if req.Owner == 0 {
		return req.AppendTo([]byte{byte(peercall.Serve)})
	}
	return req.AppendTo(binary.BigEndian.AppendUint64([]byte{byte(peercall.ServeAs)}, req.Owner))
}

// RequestsIn returns for how many requests of clients an operation counts when it is forwarded.
func RequestsIn(o op.Op) int64 {
	if series, ok := o.(txnop.Series); ok {
		return int64(len(series.Ops))
	}
	_, namesKeys := o.(op.Keyful)
	if !namesKeys || op.SpecOf(o.Code()).Class == op.ClassPart { // mostly the node's own work
		return 0
	}
	return 1
}

// WhileLeading implements shard.Front.WhileLeading.
func (f *Forwarder) WhileLeading(ctx context.Context, node string, group uint64, until time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(time.Until(until), func() {
		f.awaitOtherLeader(ctx, destination{node, group})
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		late.Stop()
		cancel(nil)
	}
}

func (f *Forwarder) awaitOtherLeader(ctx context.Context, to destination) {
	leader, leadership := f.Leader(to.group)
	if leader != to.node {
		return
	}
	select {
	case <-leadership.Done():
	case <-time.After(leaderTimeout):
	case <-ctx.Done():
	}
}

// forwardTimeout is how long to wait for an answer. If a repeat does no harm, it is short enough to try
// another node afterwards.
func forwardTimeout(req op.Request) time.Duration {
	switch {
	case op.Has(req.Op, op.ReadOnly):
		return consensus.ReadTimeout + time.Duration(op.PatienceOf(req.Op))*time.Millisecond
	case op.Has(req.Op, op.Repeatable), req.Session != 0:
		return leaderTimeout
	}
	return consensus.WriteTimeout
}

// ServeCall serves a request that another node has forwarded, and returns the encoded result. The result counts as memory until ctx ends.
func (f *Forwarder) ServeCall(ctx context.Context, request []byte) ([]byte, error) {
	return f.serveCall(ctx, 0, request)
}

// ServeCallAs is ServeCall for a request that may use only the sessions of one owner.
func (f *Forwarder) ServeCallAs(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) < ownerSize {
		return nil, peercall.ErrShort
	}
	return f.serveCall(ctx, binary.BigEndian.Uint64(body), body[ownerSize:])
}

func (f *Forwarder) serveCall(ctx context.Context, owner uint64, request []byte) ([]byte, error) {
	req, err := opcodec.DecodeRequest(request)
	if err != nil {
		refusal := op.Fail(op.Invalid("request", "%v", err))
		return refusal.AppendTo(nil), nil
	}
	req.Owner = owner
	calls := &f.serving
	limit := int64(MaxCalls)
	if op.PatienceOf(req.Op) > 0 {
		calls = &f.waiting
		limit = f.MaxWaits
	}
	inProgress := calls.Add(1)
	defer calls.Add(-1)
	if inProgress > limit {
		refusal := op.Fail(errTooManyForwarded(limit))
		return refusal.AppendTo(nil), nil
	}
	if _, isRead := req.Op.(op.Read); isRead {
		return f.serveRead(ctx, req)
	}
	answer := make(encodedReply, 1)
	f.Serve(req, answer)
	return answer.await(ctx)
}

func errTooManyForwarded(limit int64) *op.Error {
	return op.Unavailable("%d requests from other nodes are in progress, the limit", limit)
}

// serveEncoded serves a request of another node. It does not forward the request again.
func (f *Forwarder) serveEncoded(request []byte, reply op.Replier) {
	req, err := opcodec.DecodeRequest(request)
	if err != nil {
		reply.Reply(op.Fail(op.Invalid("request", "%v", err)))
		return
	}
	f.Serve(req, reply)
}

// encodedReply encodes an answer at once, since it must not keep the answer's memory.
type encodedReply chan []byte

func (r encodedReply) Reply(res op.Result) {
	size := encodedSize(&res)
	heaplimit.MakeRoom(size)
	r <- res.AppendTo(make([]byte, 0, size))
}

func (r encodedReply) await(ctx context.Context) ([]byte, error) {
	select {
	case b := <-r:
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// encodedSize is an estimate. A buffer that grows step by step would copy large answers several times.
func encodedSize(res *op.Result) int { return res.Payload() + 64*(1+len(res.Items)) }

// lostKind is the outcome of a request whose answer is lost.
func lostKind(req op.Request) op.Kind {
	if op.Has(req.Op, op.ReadOnly) {
		return op.KindUnavailable
	}
	return op.KindUnknown
}
