package shard

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// This file forwards requests to other nodes, and serves those that they forward. Writes for one group that arrive together share one
// call, a write batch. So a write needs no goroutine and no timer at either node.
//
//   - A forwarded request is never forwarded again.
//   - A write without an answer has an unknown outcome, unless it was certainly not delivered.
//   - At most maxForwarded calls are served at once. Reads that wait for a change have a bound of their own.
//
// See docs/decisions/0090-order-of-pipelines.md.

// forwarderConfig has the dependencies of [newForwarder].
type forwarderConfig struct {
	ctx        context.Context // ends with the node
	peers      *peerClient
	background *tasks.Group
	current    func() *placement.Map
	leader     func(group uint64) (node string, reign context.Context)
	serve      func(op.Request, op.Replier) // on this node
	maxWaits   int64                        // how many forwarded reads may wait for a change
}

// forwarder sends requests to other nodes, and serves those that they send.
type forwarder struct {
	forwarderConfig

	serving  atomic.Int64 // calls of other nodes
	sleeping atomic.Int64 // further ones, which wait for a change
	batches  openBatches
	sent     atomic.Int64 // requests of clients that went to other nodes, see requestsIn
}

// newForwarder returns a forwarder without open batches.
func newForwarder(c forwarderConfig) *forwarder {
	return &forwarder{forwarderConfig: c, batches: openBatches{open: map[destination]*writeBatch{}}}
}

const (
	// maxForwarded is how many requests of other nodes are served at the same time. The network
	// limits their memory.
	maxForwarded = 1024
	// leaderPatience is how long a write that may be repeated waits for a node that still leads.
	leaderPatience = 2 * time.Second
)

const (
	// maxFrontCalls is the room for the messages and jobs of fronts, which bound them.
	maxFrontCalls = 4096
	// MaxCalls is how many calls the network must handle at the same time. So there is always room
	// for the short calls that confirm leaders.
	MaxCalls = 2 * maxForwarded
	// MaxWaitingCalls come on top of MaxCalls. They wait for a change, or for their turn at a front.
	MaxWaitingCalls = maxWaits + maxFrontCalls
)

// Forward sends req to another node and returns the answer. If the request was not delivered, the
// error is "unavailable". If there is no answer, the outcome of a write is unknown, and a read is
// unavailable. Both errors name the node.
func (n *Node) Forward(ctx context.Context, node string, req op.Request) op.Result {
	return n.forwarder.forward(ctx, node, req)
}

// forward is [Node.Forward].
func (f *forwarder) forward(ctx context.Context, node string, req op.Request) op.Result {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout(req))
	defer cancel()
	f.sent.Add(requestsIn(req.Op))
	b, err := f.peers.Call(ctx, node, req.AppendTo([]byte{byte(callServe)}))
	if err != nil {
		return op.Fail(noAnswer(lostKind(req), node, err))
	}
	return decodeAnswer(lostKind(req), node, b)
}

// CountForwarded counts requests that a front has sent to another node by [Node.Tell].
func (n *Node) CountForwarded(requests int) { n.forwarder.sent.Add(int64(requests)) }

// requestsIn returns for how many requests of clients an operation counts when it is forwarded.
func requestsIn(o op.Op) int64 {
	if series, ok := o.(op.Series); ok {
		return int64(len(series.Ops))
	}
	_, namesKeys := o.(op.Keyful)
	if !namesKeys || op.SpecOf(o.Code()).Class == op.ClassPart { // mostly the node's own work
		return 0
	}
	return 1
}

// WhileLeading returns the context for a write that is forwarded to a node. It ends at until, with the cause context.DeadlineExceeded. But
// it lasts up to two seconds longer while that node is known to lead the group. A second attempt could only go to the same
// leader, where it would queue behind the first.
func (n *Node) WhileLeading(ctx context.Context, node string, group uint64, until time.Time) (context.Context, context.CancelFunc) {
	return n.forwarder.whileLeading(ctx, destination{node, group}, until)
}

func (f *forwarder) whileLeading(ctx context.Context, to destination, until time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(time.Until(until), func() {
		f.awaitOtherLeader(ctx, to)
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		late.Stop()
		cancel(nil)
	}
}

func (f *forwarder) awaitOtherLeader(ctx context.Context, to destination) {
	leader, reign := f.leader(to.group)
	if leader != to.node {
		return
	}
	select {
	case <-reign.Done():
	case <-time.After(leaderPatience):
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
		return leaderPatience
	}
	return consensus.WriteTimeout
}

// serveCall serves a request that another node has forwarded, and returns the encoded result.
func (f *forwarder) serveCall(ctx context.Context, request []byte) ([]byte, error) {
	req, err := op.DecodeRequest(request)
	if err != nil {
		refusal := op.Fail(op.Invalid("request", "%v", err))
		return refusal.AppendTo(nil), nil
	}
	calls := &f.serving
	limit := int64(maxForwarded)
	if op.PatienceOf(req.Op) > 0 {
		calls = &f.sleeping
		limit = f.maxWaits
	}
	inProgress := calls.Add(1)
	defer calls.Add(-1)
	answer := make(encodedReply, 1)
	if inProgress > limit {
		answer.Reply(op.Fail(errTooManyForwarded(limit)))
	} else {
		f.serve(req, answer)
	}
	select {
	case b := <-answer:
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func errTooManyForwarded(limit int64) *op.Error {
	return op.Unavailable("%d requests from other nodes are in progress, the limit", limit)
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

const (
	// batchWrites is the maximum number of writes in a write batch.
	batchWrites = 256
	// batchBytes is the size at which a write batch is full. Larger writes are forwarded alone.
	batchBytes = 64 << 10
)

// destination is where a write batch goes. Each group has its own write batches, so a slow group delays no other one.
type destination struct {
	node  string
	group uint64
}

// writeBatch is a call with several writes.
type writeBatch struct {
	call    []byte
	replies []op.Replier
}

func (b *writeBatch) full() bool { return len(b.replies) == batchWrites || len(b.call) >= batchBytes }

// openBatches are the write batches of a node that still take writes.
type openBatches struct {
	mu      sync.Mutex
	open    map[destination]*writeBatch
	request []byte // reused to encode a write
}

// Bundle is Forward for a write that may be repeated. It does not block, and it waits for the answer for timing.SilentNode, or while the
// node leads, see [Node.WhileLeading]. If it returns false, nothing was sent, and reply is not called.
func (n *Node) Bundle(node string, group uint64, req op.Request, reply op.Replier) bool {
	return n.forwarder.addToBatch(node, group, req, reply)
}

// addToBatch is [Node.Bundle].
func (f *forwarder) addToBatch(node string, group uint64, req op.Request, reply op.Replier) bool {
	if len(req.Raw) > batchBytes || !compat.At(f.current().FeatureLevel).Bundles {
		return false
	}
	to, all := destination{node, group}, &f.batches
	all.mu.Lock()
	defer all.mu.Unlock()
	b := all.open[to]
	if b == nil || b.full() {
		next := &writeBatch{call: []byte{byte(callBatch)}}
		if !f.background.Start(func() { f.sendBatch(to, next) }) {
			return false
		}
		b, all.open[to] = next, next
	}
	f.sent.Add(requestsIn(req.Op))
	all.request = req.AppendTo(reuse.Empty(all.request))
	b.call, b.replies = appendPart(b.call, all.request), append(b.replies, reply)
	return true
}

// seal lets a write batch take no more writes.
func (all *openBatches) seal(to destination, b *writeBatch) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.open[to] == b {
		delete(all.open, to)
	}
}

// sendBatch sends a write batch, and answers each of its writes.
func (f *forwarder) sendBatch(to destination, b *writeBatch) {
	runtime.Gosched() // connections that are being read can add their writes
	f.batches.seal(to, b)
	answers, failed := f.exchangeBatch(to, b)
	for i, reply := range b.replies {
		if failed != nil {
			reply.Reply(op.Fail(failed))
		} else {
			reply.Reply(decodeAnswer(op.KindUnknown, to.node, answers[i]))
		}
	}
}

// exchangeBatch returns the encoded result of each write, or the error of all.
func (f *forwarder) exchangeBatch(to destination, b *writeBatch) ([][]byte, *op.Error) {
	node := to.node
	ctx, cancel := f.whileLeading(f.ctx, to, time.Now().Add(timing.SilentNode))
	defer cancel()
	answer, err := f.peers.Call(ctx, node, b.call)
	if err != nil {
		failed := noAnswer(op.KindUnknown, node, err)
		failed.Cause = context.Cause(ctx)
		return nil, failed
	}
	answers, err := splitParts(answer)
	if err != nil || len(answers) != len(b.replies) {
		return nil, noAnswer(op.KindUnknown, node, errShortCall)
	}
	return answers, nil
}

// serveBatch serves the writes of a write batch, and returns their results in the same order.
func (f *forwarder) serveBatch(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) > 3*batchBytes { // a write batch that is nearly full, a large write, and its header
		return nil, fmt.Errorf("the bundle has %d bytes; the limit is %d", len(body), 3*batchBytes)
	}
	requests, err := splitParts(body)
	if err != nil {
		return nil, err
	}
	if len(requests) == 0 || len(requests) > batchWrites {
		return nil, fmt.Errorf("the bundle has %d writes; it must have 1 to %d", len(requests), batchWrites)
	}
	defer f.serving.Add(-1)
	busy := f.serving.Add(1) > maxForwarded
	results := newBatchResults(len(requests))
	for i, request := range requests {
		if busy {
			results.each[i].Reply(op.Fail(errTooManyForwarded(maxForwarded)))
		} else {
			f.serveEncoded(request, &results.each[i])
		}
	}
	select {
	case <-results.complete:
		return results.encode(), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// batchResults collects the results of a write batch's writes.
type batchResults struct {
	each     []batchResult
	missing  atomic.Int64
	bytes    atomic.Int64  // of the results so far
	complete chan struct{} // closed when none is missing
}

type batchResult struct {
	all     *batchResults
	encoded []byte
}

func newBatchResults(n int) *batchResults {
	all := &batchResults{each: make([]batchResult, n), complete: make(chan struct{})}
	all.missing.Store(int64(n))
	for i := range all.each {
		all.each[i].all = all
	}
	return all
}

// Reply keeps a result, if there is room in the answer. Otherwise the sender repeats the write alone, and gets the result from its session.
func (r *batchResult) Reply(res op.Result) {
	if size := int64(encodedSize(&res)); r.all.bytes.Add(size)-size > answerBytes { // one result always fits
		r.all.bytes.Add(-size)
		res = op.Fail(op.UnknownOutcome("the result is too large for a bundle"))
	}
	r.encoded = res.AppendTo(make([]byte, 0, encodedSize(&res)))
	if r.all.missing.Add(-1) == 0 {
		close(r.all.complete)
	}
}

func (all *batchResults) encode() []byte {
	b := make([]byte, 0, all.bytes.Load())
	for _, r := range all.each {
		b = appendPart(b, r.encoded)
	}
	return b
}
