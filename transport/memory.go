package transport

import (
	"errors"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

const (
	// maxAsked is how many bytes of requests a connection may have under way before nothing
	// more is read from it.
	maxAsked = 32 << 20
	// connCost is the memory that an idle connection takes, in bytes: two goroutines, and what
	// has been read last.
	connCost = 32 << 10
	// parkedCost is the memory of a request that waits for something to tell, in bytes, without its
	// frame: a timer, and what wakes it.
	parkedCost = 1 << 10
	// answerCopies is how often the answer of a read is in memory: as the replica returns it, and in the outbox.
	answerCopies = 2
)

// hold charges n more bytes of requests, or -n less.
func (c *serverConn) hold(n int) {
	c.asked += n
	c.memory.Set(c.asked)
}

// evict ends the connection because the node needs the memory that it holds.
func (c *serverConn) evict(reason string) {
	if c.server.evictions.Allow() {
		c.log.Warn("connection closed to free memory; check this client, or raise --client-memory", "reason", reason)
	}
	c.mu.Lock()
	c.evicted = true
	c.mu.Unlock()
	c.drain(op.Unavailable("%s", reason))
	c.GiveUp()
}

// leave closes the account, once the handler has answered all requests: until then their
// memory is in use.
func (c *serverConn) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = true
	c.closeAccount()
}

func (c *serverConn) closeAccount() {
	if c.left && c.unanswered == 0 {
		c.account.Close()
	}
}

func (c *serverConn) activity() budget.Activity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return budget.Activity{Serving: c.unanswered > c.waits, Unread: c.writer.Blocked(), Unsent: c.out.Returnable()}
}

// claimOf describes the request in a file. Without one, nothing is known before the request has its memory.
func (c *serverConn) claimOf(body *stream.Upload) (described claim.Claim) {
	if body == nil {
		return described
	}
	body.View(func(encoded []byte) {
		req, err := opcodec.DecodeRequest(encoded)
		if err != nil {
			described.Refusal = badRequest(err)
			return
		}
		described = opcodec.ClaimOf(req.Op, c.user)
	})
	return described
}

// noMemory returns the answer for a budget.Shortage. A client repeats the request, unless it can never fit.
func noMemory(err error) *op.Error {
	if refusal, isRefusal := errors.AsType[*op.Error](err); isRefusal {
		return refusal
	}
	if budget.IsFinal(err) {
		return &op.Error{Kind: op.KindOutOfMemory, Message: err.Error()}
	}
	return op.Unavailable("%v", err)
}

// directRead is what a read needs to run again, besides its operation.
type directRead struct {
	epoch, bound uint64
	level        op.Level
	noTouch      bool
	relay        bool
	waited       bool  // for the memory of its answer
	lacks        int32 // bytes that Reserve has refused, so the result is an error
}

// postponedRead waits for size bytes.
type postponedRead struct {
	answer *answer
	size   int
}

// postponeLocked reserves the memory for a large answer. If there is none, a read drops its result, waits its turn, and runs again.
func (c *serverConn) postponeLocked(a *answer, size int) (postponed bool) {
	if a.read.waited {
		c.account.Keep() // its memory passes to the outbox
		return false
	}
	if a.read.lacks == 0 {
		reserved := c.account.TryReserve(size)
		_, reads := a.op.(op.Read)
		if reserved || !reads || a.waits || c.ending != nil {
			return false
		}
	}
	a.read.lacks = 0
	a.read.waited = true
	c.postponed = append(c.postponed, postponedRead{answer: a, size: size})
	if len(c.postponed) == 1 {
		go c.repeatReads(c.postponed[0]) // the connection waits for their answers, as for all others
	}
	return true
}

func (c *serverConn) repeatReads(next postponedRead) {
	for more := true; more; {
		c.repeatRead(next.answer, next.size)
		c.mu.Lock()
		c.postponed = c.postponed[1:]
		more = len(c.postponed) > 0
		if more {
			next = c.postponed[0]
		}
		c.mu.Unlock()
	}
}

// awaitAnswerMemory returns how many bytes it has reserved. An answer whose copies can never fit needs only the memory of its frame.
func (c *serverConn) awaitAnswerMemory(size int) (reserved int, err error) {
	reserved = answerCopies * size
	err = c.account.AwaitAs(budget.Computing, reserved, nil)
	if budget.IsFinal(err) {
		reserved = min(size, op.MaxPayload)
		err = c.account.AwaitAs(budget.Computing, reserved, nil)
	}
	return reserved, err
}

func (c *serverConn) repeatRead(a *answer, size int) {
	c.writer.Signal()
	defer c.account.EndRequest()
	size, err := c.awaitAnswerMemory(size)
	if err != nil {
		a.Reply(op.Fail(noMemory(err)))
		return
	}
	c.mu.Lock()
	a.size += size
	c.hold(size)
	c.mu.Unlock()
	c.cfg.Handler.Serve(op.Request{Epoch: a.read.epoch, Level: a.read.level, Bound: a.read.bound, NoTouch: a.read.noTouch, Relay: a.read.relay, Op: a.op}, a)
}
