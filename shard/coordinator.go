package shard

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/backoff"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Transactions over several groups, in two phases. See docs/decisions/0011-cross-group-transactions.md.

const (
	// maxTxns is how many transactions a node coordinates at once.
	maxTxns = 1024
	// txnWork is how long a coordinator tries to prepare. The rest of its time is for the decision.
	txnWork = op.TxnPatience / 2 * time.Millisecond
	// prepareDelay is how long the other groups may still answer after one has refused its part. A
	// request to prepare that arrives after the one to abort would lock its keys for seconds.
	prepareDelay = 100 * time.Millisecond
)

// lockedPauses are the pauses before another attempt if a key was locked. A transaction locks its keys for some milliseconds.
var lockedPauses = backoff.Backoff{Min: 2 * time.Millisecond, Max: 32 * time.Millisecond}

// serveTxn coordinates a transaction that has an id. It runs on its own goroutine.
func (n *Node) serveTxn(m *placement.Map, o op.Txn, reply op.Replier) {
	if m.Epoch == 0 {
		reply.Reply(op.Fail(op.Unavailable("%s", n.health.Trouble(meta.Group))))
		return
	}
	if why := n.health.LostGroup(m, o); why != "" {
		reply.Reply(op.Fail(op.Unavailable("%s", why)))
		return
	}
	if !n.txns.Start(func() { reply.Reply(n.newCoordinator(m, o).run(n.ctx)) }) {
		reply.Reply(op.Fail(op.Unavailable("%d transactions are in progress, the limit, or the node is stopping", maxTxns)))
	}
}

// coordinator runs a transaction. If a key is locked, it makes another attempt. Before it asks the home group to commit, it may drop an
// attempt by itself. After that, only the answer of the home group counts. If the coordinator dies, the groups' leaders finish the attempt,
// see resolve.
type coordinator struct {
	ask     Do                    // the groups
	current func() *placement.Map // the newest map. The parts were made by an older one, perhaps
	work    *tasks.Group          // work that continues after the answer
	// ended tells the home group later that the transaction has ended everywhere. It is nil if a node does not know op.EndTxns yet.
	ended func(op.EndedTxn) bool

	self string // this node
	// reserved is set if an executor has computed the transaction. It gets one attempt, whose number is that of the reservation.
	reserved bool
	extra    time.Duration // for each step of a large transaction

	attempt op.Attempt
	home    *txnPart
	others  []*txnPart
	ops     int // in all parts together

	mu      sync.Mutex
	indexes []op.GroupIndex // for each group that answered, the index from which on it shows the transaction
}

// txnPart is what a transaction does in one group.
type txnPart struct {
	group    uint64
	slot     uint16
	compares []op.Compare
	ops      []op.Op
	places   []int // positions of ops in the transaction

	results  []op.Result
	versions []op.Item

	refused bool // the group holds nothing of the attempt
	doubted bool // a request of this attempt to prepare, or to commit, may still arrive
}

func (n *Node) newCoordinator(m *placement.Map, o op.Txn) *coordinator {
	c := &coordinator{
		ask: n.do, current: n.current.Load, work: &n.background, ops: len(o.Then),
		attempt: op.Attempt{ID: o.ID, Number: numberOf(n.cfg.ID), Home: o.Home(), Deadline: n.cfg.Clock() + op.TxnPatience},
	}
	if id := op.ReservationOf(o.Compares); id != 0 {
		c.attempt.Number, c.reserved = id, true
	}
	if c.self = n.cfg.ID; m.FeatureLevel >= op.LargeTransactions {
		c.attempt.Deadline += o.ExtraTime()
		c.extra = time.Duration(o.ExtraTime()) * time.Millisecond
	}
	if m.FeatureLevel >= op.EndedTxns {
		c.ended = n.ended.Add
	}
	c.home = &txnPart{group: m.GroupOf(c.attempt.Home), slot: c.attempt.Home}
	for i, compare := range o.Compares {
		p := c.part(m, o.Slot(i))
		p.compares = append(p.compares, compare)
	}
	for i, part := range o.Then {
		p := c.part(m, o.Slot(len(o.Compares)+i))
		p.ops, p.places = append(p.ops, part), append(p.places, i)
	}
	return c
}

// part returns the transaction's part in the group of slot.
func (c *coordinator) part(m *placement.Map, slot uint16) *txnPart {
	group := m.GroupOf(slot)
	if group == c.home.group {
		return c.home
	}
	for _, p := range c.others {
		if p.group == group {
			return p
		}
	}
	p := &txnPart{group: group, slot: slot}
	c.others = append(c.others, p)
	return p
}

// run returns the outcome. While other transactions have locked its keys, it tries again.
func (c *coordinator) run(ctx context.Context) op.Result {
	trying, giveUp := context.WithTimeout(ctx, txnWork+c.extra)
	defer giveUp()
	for try := 0; ; try++ {
		res := c.try(ctx, trying)
		if !res.Err.Is(op.ErrLocked) || c.home.doubted {
			return res
		}
		if c.reserved || lockedPauses.Pause(trying, try) != nil {
			c.drop(ctx)
			return res
		}
		c.attempt.Number, c.indexes = numberOf(c.self), nil
	}
}

// try makes one attempt. It has three steps. In each, it asks all groups at the same time, and each group writes an entry to its log.
func (c *coordinator) try(ctx, trying context.Context) op.Result {
	res, ok := c.prepare(trying)
	if ok {
		res = c.decide(ctx)
	}
	switch {
	case res.Err.Is(op.ErrUnknownOutcome):
		return res // the groups' leaders will finish
	case res.Err != nil || res.Unmet:
		c.finish(ctx, false)
		if !res.Err.Is(op.ErrLocked) && !c.home.doubted {
			c.drop(ctx)
		}
		return res
	}
	c.home.results = res.Results
	if c.finish(ctx, true) {
		c.end(ctx)
	}
	return c.answer()
}

// prepare locks the parts of the other groups. If one of them refuses, ok is false and refusal is
// the reason.
func (c *coordinator) prepare(ctx context.Context) (refusal op.Result, ok bool) {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var first sync.Once
	var late *time.Timer
	c.eachOther(func(p *txnPart) {
		p.doubted = false
		res := c.do(ctx, txnWork, p, op.Prepare{Attempt: c.attempt, Compares: p.compares, Ops: p.ops})
		failed := res.Err != nil || res.Unmet
		p.results, p.refused = res.Results, failed && !p.doubted
		if failed {
			first.Do(func() { refusal, late = res, time.AfterFunc(prepareDelay, giveUp) })
		}
	})
	if late == nil {
		return refusal, true
	}
	late.Stop()
	refusal.Index = 0 // whoever asks would take it for one of the home group
	if refusal.Err.Is(op.ErrUnknownOutcome) {
		refusal = op.Fail(op.Unavailable("a group did not answer in time: %v", refusal.Err))
	}
	return refusal, false
}

// eachOther calls ask for the parts of all other groups at the same time, and waits. The last call runs on this goroutine, whose stack has
// already grown.
func (c *coordinator) eachOther(ask func(*txnPart)) {
	var asking sync.WaitGroup
	for i, p := range c.others {
		if i < len(c.others)-1 {
			asking.Go(func() { ask(p) })
		} else {
			ask(p)
		}
	}
	asking.Wait()
}

// decide asks the home group to apply its part and commit. If that fails, and a request may still arrive, decide asks the group to abort.
// The answer to that is final.
func (c *coordinator) decide(ctx context.Context) op.Result {
	commit := op.Decide{Attempt: c.attempt, Commit: true, Compares: c.home.compares, Ops: c.home.ops}
	for _, p := range c.others {
		commit.Participants = append(commit.Participants, p.slot)
		commit.Payload += int64((&op.Result{Results: p.results}).Payload())
	}
	refusal := c.do(ctx, txnWork, c.home, commit)
	refused := refusal.Err != nil || refusal.Unmet
	if refused && !c.home.doubted {
		return refusal
	}
	res := refusal
	if refused {
		if res = c.do(ctx, writeTimeout, c.home, op.Decide{Attempt: c.attempt}); res.Err != nil {
			return op.Fail(op.UnknownOutcome("the home group does not answer whether the transaction was committed: %v", res.Err))
		}
	}
	switch {
	case res.Number == int64(op.Committed):
		return res
	case res.Found:
		return op.Fail(op.Invalid("id", "belongs to a transaction that was already committed"))
	case refusal.Unmet, refusal.Err != nil && !refusal.Err.Is(op.ErrUnknownOutcome):
		return refusal
	}
	return op.Fail(op.Unavailable("the transaction was aborted"))
}

// drop tells the home group that the transaction was aborted before it was asked to commit. A client that has lost the answer asks there.
func (c *coordinator) drop(ctx context.Context) {
	if c.ended == nil || !c.ended(op.EndedTxn{ID: c.attempt.ID, Home: c.attempt.Home, Outcome: op.Aborted}) {
		c.do(ctx, callTimeout, c.home, op.Decide{Attempt: c.attempt})
	}
}

// end tells the home group that all groups have finished. That is not urgent.
func (c *coordinator) end(ctx context.Context) {
	if c.ended != nil && c.ended(op.EndedTxn{ID: c.attempt.ID, Home: c.attempt.Home, Outcome: op.Committed}) {
		return
	}
	c.sendLater(ctx, op.Forget{Attempt: c.attempt})
}

// sendLater sends o in the background. If that fails, the groups' leaders do its work after the deadline.
func (c *coordinator) sendLater(ctx context.Context, o op.Op) {
	c.work.Start(func() {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		c.ask(ctx, o, nil)
	})
}

// finish tells the other groups the decision, and reports whether all have answered. It keeps trying the others in the background: an
// election can take longer than it waits, and their keys would stay locked until the deadline.
func (c *coordinator) finish(ctx context.Context, commit bool) bool {
	var missed atomic.Bool
	c.eachOther(func(p *txnPart) {
		if p.refused {
			return
		}
		forget := !p.doubted && c.ended != nil
		res := c.do(ctx, callTimeout, p, op.Finish{Attempt: c.attempt, OnSlot: p.slot, Commit: commit, Forget: forget})
		if p.versions = res.Items; res.Err != nil {
			missed.Store(true)
			c.sendLater(ctx, op.Finish{Attempt: c.attempt, OnSlot: p.slot, Commit: commit})
		}
	})
	return !missed.Load()
}

// do sends o to the group of the part, and waits for up to patience.
func (c *coordinator) do(ctx context.Context, patience time.Duration, p *txnPart, o op.Op) op.Result {
	ctx, cancel := context.WithTimeout(ctx, patience+c.extra)
	defer cancel()
	res := c.ask(ctx, o, &p.doubted)
	group := c.current().GroupAt(p.slot, res.Index)
	if _, before := o.(op.Prepare); res.Err == nil && !before {
		c.mu.Lock()
		c.indexes = append(c.indexes, op.GroupIndex{Group: group, Index: res.Index})
		c.mu.Unlock()
	}
	if group != p.group { // after a split, the client would take the index for one of the old group
		res.Index = 0
	}
	return res
}

// answer joins the results of all parts. If the results of the home group are lost, there are none:
// the home group does not store them. A quiet transaction has none either.
func (c *coordinator) answer() op.Result {
	var results []op.Result
	parts := append(c.others, c.home)
	if !slices.ContainsFunc(parts, func(p *txnPart) bool { return len(p.results) != len(p.ops) }) {
		results = make([]op.Result, c.ops)
		for _, p := range parts {
			versions := make(map[string]uint64, len(p.versions))
			for _, it := range p.versions {
				versions[string(it.Key)] = it.Version
			}
			for i, place := range p.places {
				results[place] = versioned(p.results[i], p.ops[i], versions)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return op.Result{Results: results, Detail: op.EncodeDetail(c.indexes)}
}

// versioned returns the result of a prepared operation, with the version that its key got at the
// end.
func versioned(res op.Result, o op.Op, versions map[string]uint64) op.Result {
	if _, writes := o.(op.Write); res.Version == 0 && (writes || res.Found) {
		res.Version = versions[string(o.(op.Keyful).KeyAt(0))]
	}
	return res
}
