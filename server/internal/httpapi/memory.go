package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"unicode/utf8"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/transport/caller"
)

// The memory of a request counts for its client: headers and bodies while they arrive, decoded
// documents, results, and answers until they are sent.

// noMemory says why hold has failed.
func (c *call) noMemory() string {
	if c.shortage != nil {
		return c.shortage.Error()
	}
	limit := ""
	if memory := c.server.cfg.Memory; memory != nil {
		limit = fmt.Sprintf(": the limit is %d bytes", memory.Limit())
	}
	return "the memory that the node has for its clients is used up" + limit + "; try again, or send and ask for less at once"
}

func (c *call) errNoMemory() *problem { return tooBusy(c.noMemory()) }

// hold counts n more bytes for the client until the answer is sent. It returns false if there is no
// memory for them. Large amounts wait until there is memory. Small requests are served meanwhile.
func (c *call) hold(n int) bool {
	if err := c.client.held.Await(c.size + n); err != nil {
		c.shortage = err
		return false
	}
	c.size += n
	return !c.client.account.Ended()
}

// holdAnswer counts only the answer from now on.
func (c *call) holdAnswer(size int) {
	c.size = size
	c.client.held.Set(size)
	c.client.account.SetPurpose(budget.Holding)
	c.client.account.EndRequest()
}

// answerCopies is how often a large result is in memory: once as it is, and twice in the encoder.
const answerCopies = 3

// read executes a read at the call's level, and counts its result.
func (c *call) read(o op.Read) op.Result {
	return c.holdResult(c.readReserved(c.context(), o, c.reads))
}

// readReserved reserves the memory for a large answer first. If there is too little, it waits, and reads again.
func (c *call) readReserved(ctx context.Context, o op.Read, opts caller.Options) op.Result {
	account := c.client.account
	account.SetPurpose(budget.Computing)
	size := 0
	lacks := false
	trying := opts
	trying.Hold = func(n int) bool {
		size += n
		lacks = lacks || size > budget.Allowance && !account.TryReserve(answerCopies*size)
		return !lacks
	}
	res := c.server.cfg.Cluster.Do(ctx, o, trying)
	if !lacks {
		return c.server.cfg.Held.Screen(o, res)
	}
	err := account.Await(answerCopies * size)
	if budget.IsFinal(err) { // the answer may not be JSON
		err = account.Await(min(size, op.MaxPayload))
	}
	if err != nil {
		return op.Fail(op.Unavailable("%v", err))
	}
	return c.server.cfg.Held.Screen(o, c.server.cfg.Cluster.Do(ctx, o, opts))
}

// countedCluster is cluster for a call whose reads can return long values. These run one at a time.
func (c *call) countedCluster() *api.Client {
	var turn sync.Mutex
	return direct.Of(c.cluster()).Counted(func(ctx context.Context, o op.Read, opts caller.Options) op.Result {
		if isShortRead(o) {
			c.client.account.EndRequest() // the call has dropped its earlier answers, and may wait for long
			return c.server.cfg.Cluster.Do(ctx, o, opts)
		}
		turn.Lock()
		defer turn.Unlock()
		return c.readReserved(ctx, o, opts)
	})
}

// isShortRead reports whether a read only looks for something to fetch.
func isShortRead(o op.Read) bool {
	events, readsEvents := o.(outboxop.ReadEvents)
	return op.PatienceOf(o) > 0 || readsEvents && events.Limit == 0
}

// holdResult counts the memory of a read's result.
func (c *call) holdResult(res op.Result) op.Result {
	size := len(res.Value) + len(res.Detail)
	c.encoded += jsonSize(res.Value)
	for _, it := range res.Items {
		size += len(it.Value)
		c.encoded += jsonSize(it.Value)
	}
	if !c.hold(size) {
		return op.Fail(op.Unavailable("%s", c.noMemory()))
	}
	return res
}

// shownCost is the memory of an element of a list in an answer, in bytes, without its texts.
const shownCost = 128

// holdShown counts the memory of an element of a list. It returns false if there is no memory for it.
func (c *call) holdShown(texts ...string) bool {
	size := shownCost
	for _, text := range texts {
		size += len(text)
		c.encoded += jsonSize([]byte(text))
	}
	c.encoded += shownCost
	return c.hold(size)
}

// canAnswerWith reports whether the answer, with n more bytes, would still fit into the node's memory for clients.
func (c *call) canAnswerWith(n int) bool {
	memory := c.server.cfg.Memory
	return memory == nil || int64(answerCopies*(c.encoded+n)) <= memory.Limit()
}

// holdElements is holdShown for the answer of a command.
func (c *call) holdElements(a collection.Answer) bool {
	size := len(a.List) * shownCost
	for _, e := range a.List {
		c.encoded += jsonSize(e) + len(`"",`)
	}
	return c.hold(size)
}

// Answers of more than largeAnswer bytes take turns.
const largeAnswer = 256 << 10

// readAnswer returns the JSON answer of a read. The encoder needs twice its memory. So only one
// large answer per processor is encoded at a time.
func (c *call) readAnswer(v any) (answer, *problem) {
	held := c.hold(2 * c.encoded) // first: whoever has the memory may be waiting for an encoder
	if !held {
		return answer{}, c.errNoMemory()
	}
	if c.encoded >= largeAnswer {
		select {
		case c.server.encoders <- struct{}{}:
			defer func() { <-c.server.encoders }()
		case <-c.client.over:
			return answer{}, c.errNoMemory()
		}
	}
	return jsonAnswer(http.StatusOK, v), nil
}

// doneAnswer is readAnswer for a write that was applied. It answers even if the client's memory is
// used up: after a refusal, the client would repeat the write.
func (c *call) doneAnswer(v any) answer {
	c.hold(2 * c.encoded)
	if c.encoded >= largeAnswer {
		c.server.encoders <- struct{}{}
		defer func() { <-c.server.encoders }()
	}
	return jsonAnswer(http.StatusOK, v)
}

// jsonSize returns the approximate size of a value in JSON. A control character takes six bytes.
func jsonSize(value []byte) int {
	if !utf8.Valid(value) {
		return len(value) * 4 / 3
	}
	size := len(value)
	if size >= clientCost { // smaller ones do not matter
		for _, b := range value {
			if b < ' ' {
				size += 5
			}
		}
	}
	return size
}
