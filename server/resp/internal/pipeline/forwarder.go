package pipeline

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/caller"
)

const (
	// leaderCheckPeriod is how often a job without an answer checks whether its host still leads.
	leaderCheckPeriod = 50 * time.Millisecond
	// frontlessTime is how long a node gets no jobs after it has said that it serves no Redis clients.
	frontlessTime = 10 * time.Second
	// maxSentJobs is how many jobs a node has in flight to one group. Further ones wait.
	maxSentJobs = 256
)

// Network reaches the leaders of groups. shard.Node documents the methods.
type Network interface {
	peers.Network
	// Leader returns the node that leads the group of a slot, as far as this node knows, or "". The context ends when the group gets
	// another leader.
	Leader(slot uint16) (node string, reign context.Context)
	// Now returns the node's time in ms since the Unix epoch.
	Now() int64
	// TellPromptly is Tell for a message that the other node refuses if it comes late.
	TellPromptly(ctx context.Context, node string, message []byte) ([]byte, error)
	CountForwarded(requests int)
}

// Forwarder sends the jobs of a node to leaders, and finds out their outcomes. All exported fields are required.
type Forwarder struct {
	Network    Network
	Cluster    *caller.Caller
	Executor   *exec.Executor
	Backlogged func() bool   // see forwardedJob
	Timeout    time.Duration // for an answer

	frontless sync.Map // by node: the time until which it gets no jobs
	receipts  sync.Map // by group: its *receiptPool
}

// send returns an answer without results if the job has had no effect. An error says that its outcome is unknown.
func (f *Forwarder) send(ctx context.Context, job *forwardedJob, slot uint16, seen *caller.Seen) (answer jobAnswer, err *op.Error) {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	pool := f.receiptsOf(job.Group)
	receipt, ok := pool.take(ctx)
	if !ok {
		return answer, nil
	}
	job.Receipt = f.nextReceipt(receipt, slot)
	defer pool.put(job.Receipt)
	job.Backlogged = f.Backlogged()

	answer = f.call(ctx, job, slot)
	for group, index := range answer.Seen {
		seen.Note(group, index)
	}
	mayWrite := slices.ContainsFunc(job.Units, func(u forwardedUnit) bool { return !u.ReadOnly })
	if answer.Unknown && mayWrite {
		answer.Results, err = f.Executor.Resolve(job.Receipt, seen)
	}
	return answer, err
}

// nextReceipt keeps the key of a receipt, unless a split has separated it from the slot.
func (f *Forwarder) nextReceipt(r exec.Receipt, slot uint16) exec.Receipt {
	m := f.Cluster.Map()
	if r.Key == nil || m.GroupOf(m.SlotOf(r.Key)) != m.GroupOf(slot) {
		r.Key = op.AttachedKey(slot, op.ReceiptKind, []byte(rand.Text()))
	}
	r.Sequence++
	r.Sent = f.Network.Now()
	return r
}

func (f *Forwarder) call(ctx context.Context, job *forwardedJob, slot uint16) (answer jobAnswer) {
	host := f.hostOf(slot)
	attempt := origin.Attempt{Forwarded: true, Group: job.Group}
	if host == "" || origin.Check(origin.Of(ctx), attempt) != origin.Proceed {
		return answer
	}
	ctx, cancel := origin.WhileWanted(ctx, attempt)
	defer cancel()
	watch := time.AfterFunc(leaderCheckPeriod, func() {
		for ctx.Err() == nil && f.hostOf(slot) == host {
			tasks.Pause(ctx, leaderCheckPeriod)
		}
		cancel()
	})
	defer watch.Stop()

	f.Network.CountForwarded(len(job.Units))
	encoded, err := f.Network.TellPromptly(ctx, host, append([]byte{JobMark}, op.EncodeDetail(job)...))
	if err == nil {
		err = op.DecodeDetail(encoded, &answer)
	}
	switch {
	case peers.HasNoFront(err):
		f.frontless.Store(host, time.Now().Add(frontlessTime))
	case err != nil:
		return jobAnswer{Unknown: !notHandled(err)}
	}
	return answer
}

// hostOf returns the leader of a slot if it can take a job, or else "".
func (f *Forwarder) hostOf(slot uint16) string {
	leader, _ := f.Network.Leader(slot)
	until, frontless := f.frontless.Load(leader)
	if leader == "" || !f.Network.Reachable(leader) || frontless && time.Now().Before(until.(time.Time)) {
		return ""
	}
	return leader
}

// notHandled reports whether a call has certainly had no effect.
func notHandled(err error) bool {
	var refusal interface{ NotHandled() bool }
	return errors.As(err, &refusal) && refusal.NotHandled()
}

func (f *Forwarder) receiptsOf(group uint64) *receiptPool {
	pool, known := f.receipts.Load(group)
	if !known {
		pool, _ = f.receipts.LoadOrStore(group, &receiptPool{inUse: make(chan struct{}, maxSentJobs)})
	}
	return pool.(*receiptPool)
}

// receiptPool lends out a node's receipts in one group. The last one to return goes first, so those of a burst expire.
type receiptPool struct {
	inUse chan struct{}

	mu   sync.Mutex
	free []exec.Receipt
}

// take returns the zero receipt if it has no used one, and false if ctx ends first.
func (p *receiptPool) take(ctx context.Context) (r exec.Receipt, ok bool) {
	select {
	case p.inUse <- struct{}{}:
	case <-ctx.Done():
		return r, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.free) - 1; last >= 0 {
		r = p.free[last]
		p.free = p.free[:last]
	}
	return r, true
}

func (p *receiptPool) put(r exec.Receipt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, r)
	<-p.inUse
}
