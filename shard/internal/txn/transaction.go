package txn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

const (
	// stepTimeout is how long a coordinator tries to prepare. The rest of its time is for the decision.
	stepTimeout = op.TxnPatience / 2 * time.Millisecond
	// prepareDelay is how long the other groups may still answer after one has refused its part. A
	// request to prepare that arrives after the one to abort would lock its keys for seconds.
	prepareDelay = 100 * time.Millisecond
)

// lockedPauses are the pauses before another attempt if a key was locked. A transaction locks its keys for some milliseconds.
var lockedPauses = backoff.Backoff{Min: 2 * time.Millisecond, Max: 32 * time.Millisecond}

// transaction is the state of one Run. If a key is locked, it makes another attempt. Before it asks the home group to commit, it may drop an
// attempt by itself. After that, only the answer of the home group counts. If the coordinator dies, the groups' leaders finish the attempt.
type transaction struct {
	coordinator *Coordinator
	hash        op.Hash

	// acknowledged is nil if the answer waits for Finish.
	acknowledged *acknowledged

	client origin.Origin // must still want the commit; nil: it is not asked
	// reserved is set if an executor has computed the transaction. It gets one attempt, whose number is that of the reservation.
	reserved bool
	extra    time.Duration // for each step of a large transaction
	due      time.Time     // see txnop.DueOf; zero if there is none

	attempt op.Attempt
	home    *txnPart
	others  []*txnPart
	ops     int // in all parts together

	messages *loggedMessages // or nil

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

	prepared  op.GroupIndex    // of its Prepare
	finishing <-chan op.Result // of a Finish that is queued on this node, or nil

	refused bool // the group holds nothing of the attempt
	doubted bool // a request of this attempt to prepare, or to commit, may still arrive
}

// schedule gives the transaction the time to wait for its due time, which is wait ms ahead.
func (t *transaction) schedule(wait int64) {
	lead := time.Duration(wait) * time.Millisecond
	t.due = time.Now().Add(lead)
	t.extra += lead
	t.attempt.Deadline += wait
}

// part returns the transaction's part in the group of slot. Decide comes after a due time, so then the home group prepares a part, too.
func (t *transaction) part(m *placement.Map, slot uint16) *txnPart {
	group := m.GroupOf(slot)
	if group == t.home.group && t.due.IsZero() {
		return t.home
	}
	for _, p := range t.others {
		if p.group == group {
			return p
		}
	}
	p := &txnPart{group: group, slot: slot}
	t.others = append(t.others, p)
	return p
}

// run returns the outcome. While other transactions have locked its keys, it tries again.
func (t *transaction) run(ctx context.Context) op.Result {
	trying, cancel := context.WithTimeout(ctx, stepTimeout+t.extra)
	defer cancel()
	for try := 0; ; try++ {
		res := t.try(ctx, trying)
		if !res.Err.Is(op.ErrLocked) || t.home.doubted {
			return res
		}
		if t.reserved || lockedPauses.Pause(trying, try) != nil {
			t.drop(ctx)
			return res
		}
		t.attempt.Number, t.indexes = NumberOf(t.coordinator.Self), nil
	}
}

// try makes one attempt. It has three steps. In each, it asks all groups at the same time, and each group writes an entry to its log.
func (t *transaction) try(ctx, trying context.Context) op.Result {
	res, ok := t.prepare(trying)
	if ok {
		res = t.decide(ctx)
	}
	switch {
	case res.Err.Is(op.ErrUnknownOutcome):
		return res // the groups' leaders will finish
	case res.Err != nil || res.Unmet:
		t.finish(ctx, false)
		if !res.Err.Is(op.ErrLocked) && !t.home.doubted {
			t.drop(ctx)
		}
		return res
	}
	t.home.results = res.Results
	if t.acknowledged != nil {
		return t.acknowledge(ctx)
	}
	if t.finish(ctx, true) {
		t.end(ctx)
	}
	return t.answer()
}

// prepare locks the parts of the other groups. If one of them refuses, ok is false and refusal is
// the reason.
func (t *transaction) prepare(ctx context.Context) (refusal op.Result, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	var late *time.Timer
	for _, p := range t.others {
		t.coordinator.Local.ExpectPrepare(p.group)
	}
	lean := compat.At(t.coordinator.Map().FeatureLevel).LeanParts
	t.eachOther(func(p *txnPart) {
		p.doubted = false
		res := t.do(ctx, stepTimeout, p, txnop.Prepare{Attempt: t.attempt, Compares: p.compares, Ops: p.ops, Lean: lean})
		failed := res.Err != nil || res.Unmet
		p.results, p.refused = res.Results, failed && !p.doubted
		if failed {
			first.Do(func() { refusal, late = res, time.AfterFunc(max(time.Until(t.due), 0)+prepareDelay, cancel) })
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
func (t *transaction) eachOther(ask func(*txnPart)) {
	var asking sync.WaitGroup
	for i, p := range t.others {
		if i < len(t.others)-1 {
			asking.Go(func() { ask(p) })
		} else {
			ask(p)
		}
	}
	asking.Wait()
}

// decide asks the home group to apply its part and commit. If that fails, and a request may still arrive, decide asks the group to abort.
// The answer to that is final.
func (t *transaction) decide(ctx context.Context) op.Result {
	commit := txnop.Decide{Attempt: t.attempt, Commit: true, Compares: t.home.compares, Ops: t.decidedOps()}
	for _, p := range t.others {
		commit.Participants = append(commit.Participants, p.slot)
		commit.Payload += int64((&op.Result{Results: p.results}).Payload())
	}
	refusal := t.do(origin.With(ctx, t.client), stepTimeout, t.home, commit)
	refused := refusal.Err != nil || refusal.Unmet
	if refused && !t.home.doubted {
		return refusal
	}
	res := refusal
	if refused {
		if res = t.do(ctx, consensus.WriteTimeout, t.home, txnop.Decide{Attempt: t.attempt}); res.Err != nil {
			return op.Fail(errUndecided(res.Err))
		}
	}
	switch {
	case res.Number == int64(op.Committed):
		return res
	case res.Number == int64(op.Undecided):
		return op.Fail(errForgotten())
	case res.Found:
		return op.Fail(op.Invalid("id", "belongs to a transaction that was already committed"))
	case refusal.Unmet, refusal.Err != nil && !refusal.Err.Is(op.ErrUnknownOutcome):
		return refusal
	case !refused:
		return op.Fail(op.Unavailable("the transaction was aborted: its deadline passed by the home group's clock, or a node or client stopped waiting for it"))
	}
	return op.Fail(errAborted())
}

func errAborted() *op.Error { return op.Unavailable("the transaction was aborted") }

func errForgotten() *op.Error {
	return op.UnknownOutcome("the home group was reset, and has forgotten whether the transaction was committed")
}

func errUndecided(cause *op.Error) *op.Error {
	return op.UnknownOutcome("the home group does not answer whether the transaction was committed: %v", cause)
}

// drop tells the home group that the transaction was aborted before it was asked to commit. A client that has lost the answer asks there.
func (t *transaction) drop(ctx context.Context) {
	queued := t.coordinator.ended.Add(op.EndedTxn{ID: t.attempt.ID, Home: t.attempt.Home, Outcome: op.Aborted})
	if !queued {
		t.do(ctx, consensus.CallTimeout, t.home, txnop.Decide{Attempt: t.attempt})
	}
}

// end tells the home group that all groups have finished. That is not urgent.
func (t *transaction) end(ctx context.Context) {
	queued := t.coordinator.ended.Add(op.EndedTxn{ID: t.attempt.ID, Home: t.attempt.Home, Outcome: op.Committed})
	if !queued {
		t.sendLater(ctx, txnop.Forget{Attempt: t.attempt})
	}
}

// sendLater sends o in the background. If that fails, the groups' leaders do its work after the deadline.
func (t *transaction) sendLater(ctx context.Context, o op.Op) {
	t.coordinator.Work.Start(func() {
		ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
		defer cancel()
		t.coordinator.Do(ctx, o, nil)
	})
}

// finish tells the other groups the decision, and reports whether all have answered. It keeps trying the others in the background: an
// election can take longer than it waits, and their keys would stay locked until the deadline.
func (t *transaction) finish(ctx context.Context, commit bool) bool {
	var missed atomic.Bool
	t.eachOther(func(p *txnPart) {
		if p.refused {
			return
		}
		res := t.finishPart(ctx, p, commit)
		if p.versions = res.Items; res.Err != nil {
			missed.Store(true)
			t.sendLater(ctx, txnop.Finish{Attempt: t.attempt, OnSlot: p.slot, Commit: commit})
		}
	})
	return !missed.Load()
}

func (t *transaction) finishOf(p *txnPart, commit bool) txnop.Finish {
	return txnop.Finish{Attempt: t.attempt, OnSlot: p.slot, Commit: commit, Forget: !p.doubted}
}

// finishPart sends Finish, unless the one that is queued on this node succeeds.
func (t *transaction) finishPart(ctx context.Context, p *txnPart, commit bool) op.Result {
	if p.finishing != nil {
		res := <-p.finishing // the batcher answers each write in time
		if res.Err == nil {
			t.noteIndex(op.GroupIndex{Group: p.prepared.Group, Index: res.Index})
			return res
		}
	}
	return t.do(ctx, consensus.CallTimeout, p, t.finishOf(p, commit))
}

func (t *transaction) noteIndex(at op.GroupIndex) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.indexes = append(t.indexes, at)
}

// do sends o to the group of the part, and waits for up to timeout.
func (t *transaction) do(ctx context.Context, timeout time.Duration, p *txnPart, o op.Op) op.Result {
	ctx, cancel := context.WithTimeout(ctx, timeout+t.extra)
	defer cancel()
	res := t.coordinator.Do(ctx, o, &p.doubted)
	group := t.coordinator.Map().GroupAt(p.slot, res.Index)
	at := op.GroupIndex{Group: group, Index: res.Index}
	if o.Code() == op.CodePrepare {
		p.prepared = at
	} else if res.Err == nil {
		t.noteIndex(at)
	}
	if group != p.group { // after a split, the client would take the index for one of the old group
		res.Index = 0
	}
	return res
}

// answer joins the results of all parts. If the results of the home group are lost, there are none:
// the home group does not store them. A quiet transaction has none either.
func (t *transaction) answer() op.Result {
	var results []op.Result
	parts := append(t.others, t.home)
	if !slices.ContainsFunc(parts, func(p *txnPart) bool { return len(p.results) != len(p.ops) }) {
		results = make([]op.Result, t.ops)
		for _, p := range parts {
			p.placeResults(t.hash, results)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return op.Result{Results: results, Detail: op.EncodeDetail(t.indexes)}
}

// placeResults copies the part's results into those of the transaction. A prepared write has no version yet, and neither has a read behind
// it. They get the version that their key got at the end.
func (p *txnPart) placeResults(hash op.Hash, results []op.Result) {
	type writtenKey struct {
		version uint64
		stored  bool // by the operations so far
	}
	written := make(map[string]*writtenKey, len(p.versions))
	keys := make([]writtenKey, len(p.versions))
	for i, it := range p.versions {
		keys[i].version = it.Version
		written[string(it.Key)] = &keys[i]
	}
	for i, place := range p.places {
		res := &results[place]
		*res = p.results[i]
		if res.Version != 0 || len(written) == 0 {
			continue
		}
		key := written[string(p.ops[i].(op.Keyful).KeyAt(hash, 0))]
		if key == nil {
			continue
		}
		_, writes := p.ops[i].(op.Write)
		if writes {
			key.stored = p.ops[i].Code() != op.CodeDelete
		}
		readsElements := key.stored && p.ops[i].Code() == op.CodeElements // Found is about an element then
		if writes || res.Found || readsElements {
			res.Version = key.version
		}
	}
}
