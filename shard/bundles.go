package shard

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/op"
)

// Redis clients send writes to any node, which forwards them to the leader. Writes that arrive at the same time share one call, a
// bundle. So a write needs no goroutine and no timer at either node. See docs/decisions/0090-order-of-pipelines.md.

const (
	// bundleWrites is the maximum number of writes in a bundle.
	bundleWrites = 256
	// bundleBytes is the size at which a bundle is full. Larger writes are forwarded alone.
	bundleBytes = 64 << 10
)

// destination is where a bundle goes. Each group has its own bundles, so a slow group delays no other one.
type destination struct {
	node  string
	group uint64
}

// bundle is a call with several writes.
type bundle struct {
	call    []byte
	replies []op.Replier
}

func (b *bundle) full() bool { return len(b.replies) == bundleWrites || len(b.call) >= bundleBytes }

// bundles are the bundles of a node that still take writes.
type bundles struct {
	mu      sync.Mutex
	open    map[destination]*bundle
	request []byte // reused to encode a write
}

// Bundle is Forward for a write that may be repeated. It does not block, and it waits for the answer only for silentTime. If it returns
// false, nothing was sent, and reply is not called.
func (n *Node) Bundle(node string, group uint64, req op.Request, reply op.Replier) bool {
	return n.forwarder.addToBatch(node, group, req, reply)
}

// addToBatch is [Node.Bundle].
func (f *forwarder) addToBatch(node string, group uint64, req op.Request, reply op.Replier) bool {
	if len(req.Raw) > bundleBytes || f.current().FeatureLevel < op.Bundles {
		return false
	}
	to, all := destination{node, group}, &f.batches
	all.mu.Lock()
	defer all.mu.Unlock()
	b := all.open[to]
	if b == nil || b.full() {
		next := &bundle{call: []byte{byte(callBundle)}}
		if !f.background.Start(func() { f.sendBatch(to, next) }) {
			return false
		}
		b, all.open[to] = next, next
	}
	all.request = req.AppendTo(all.request[:0])
	b.call, b.replies = appendPart(b.call, all.request), append(b.replies, reply)
	return true
}

// seal lets a bundle take no more writes.
func (all *bundles) seal(to destination, b *bundle) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.open[to] == b {
		delete(all.open, to)
	}
}

// sendBatch sends a bundle, and answers each of its writes.
func (f *forwarder) sendBatch(to destination, b *bundle) {
	runtime.Gosched() // connections that are being read can add their writes
	f.batches.seal(to, b)
	answers, failed := f.exchangeBatch(to.node, b)
	for i, reply := range b.replies {
		if failed != nil {
			reply.Reply(op.Fail(failed))
		} else {
			reply.Reply(decodeAnswer(op.KindUnknown, to.node, answers[i]))
		}
	}
}

// exchangeBatch returns the encoded result of each write, or the error of all.
func (f *forwarder) exchangeBatch(node string, b *bundle) ([][]byte, *op.Error) {
	ctx, cancel := context.WithTimeout(f.ctx, silentTime)
	defer cancel()
	answer, err := f.peers.Call(ctx, node, b.call)
	if err != nil {
		failed := noAnswer(op.KindUnknown, node, err)
		failed.Cause = ctx.Err()
		return nil, failed
	}
	answers, err := splitParts(answer)
	if err != nil || len(answers) != len(b.replies) {
		return nil, noAnswer(op.KindUnknown, node, errShortCall)
	}
	return answers, nil
}

// serveBatch serves the writes of a bundle, and returns their results in the same order.
func (f *forwarder) serveBatch(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) > 3*bundleBytes { // a bundle that is nearly full, a large write, and its header
		return nil, fmt.Errorf("the bundle has %d bytes; the limit is %d", len(body), 3*bundleBytes)
	}
	requests, err := splitParts(body)
	if err != nil {
		return nil, err
	}
	if len(requests) == 0 || len(requests) > bundleWrites {
		return nil, fmt.Errorf("the bundle has %d writes; it must have 1 to %d", len(requests), bundleWrites)
	}
	defer f.serving.Add(-1)
	busy := f.serving.Add(1) > maxForwarded
	results := newBundleResults(len(requests))
	for i, request := range requests {
		if busy {
			results.each[i].Reply(op.Fail(errTooManyForwarded()))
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

// bundleResults collects the results of a bundle's writes.
type bundleResults struct {
	each     []bundleResult
	missing  atomic.Int64
	bytes    atomic.Int64  // of the results so far
	complete chan struct{} // closed when none is missing
}

type bundleResult struct {
	all     *bundleResults
	encoded []byte
}

func newBundleResults(n int) *bundleResults {
	all := &bundleResults{each: make([]bundleResult, n), complete: make(chan struct{})}
	all.missing.Store(int64(n))
	for i := range all.each {
		all.each[i].all = all
	}
	return all
}

// Reply keeps a result, if there is room in the answer. Otherwise the sender repeats the write alone, and gets the result from its session.
func (r *bundleResult) Reply(res op.Result) {
	if size := int64(encodedSize(&res)); r.all.bytes.Add(size)-size > answerBytes { // one result always fits
		r.all.bytes.Add(-size)
		res = op.Fail(op.UnknownOutcome("the result is too large for a bundle"))
	}
	r.encoded = res.AppendTo(make([]byte, 0, encodedSize(&res)))
	if r.all.missing.Add(-1) == 0 {
		close(r.all.complete)
	}
}

func (all *bundleResults) encode() []byte {
	b := make([]byte, 0, all.bytes.Load())
	for _, r := range all.each {
		b = appendPart(b, r.encoded)
	}
	return b
}
