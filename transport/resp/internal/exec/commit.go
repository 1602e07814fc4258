package exec

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file sends a transaction to its groups. One over several groups is answered after its decision, and finishes in the background.

// commit stores what jobs have done. Its time does not end with theirs, so that they learn the true outcome.
func (b *batch) commit(t *Tx, r *reservation, jobs []*Job) op.Result {
	txn, first := t.changes(), jobs[0]
	if txn.NumSlots() == 0 || len(txn.Then) == 0 && len(txn.Compares) == 1 && t.source.fresh { // one read of the latest state
		return op.Result{}
	}
	if !b.shared() && errors.Is(first.whole.Err(), context.Canceled) {
		return op.Fail(errOverdue())
	}
	deadline, _ := jobs[len(jobs)-1].ctx.Deadline()
	c := commit{
		Executor: b.Executor, placed: t.source.groups, groups: r.name(&txn, t.source.groups, t.logsPages() && first.Observe == nil),
		timeout: max(time.Until(deadline), b.cfg.Timeout/2) + 4*time.Duration(txn.ExtraTime())*time.Millisecond,
	}
	early := len(c.groups) > 1 && b.shared()
	for _, j := range jobs {
		c.clients, early = append(c.clients, j.Seen), early && j.Level >= op.Linearizable // weaker reads do not wait for locks
	}
	var res op.Result
	if early {
		res = c.sendUntilDecided(txn, r.id, t.byKey)
	} else {
		res = c.send(txn)
	}
	if res.Err == nil && !res.Unmet && len(txn.Then) > 0 && !op.NeedsStaging(txn) {
		r.endedIn(c.groups)
	}
	if first.Observe != nil {
		first.Observe(txn, &res)
	}
	return res
}

// commit is how a transaction is sent. It does not refer to the jobs, since it may outlive them.
type commit struct {
	*Executor
	placed  *placement.Map // of the run
	groups  []uint64
	clients []*caller.Seen
	timeout time.Duration
}

func (c commit) send(txn op.Txn) op.Result {
	ctx, cancel := context.WithTimeout(c.ctx, c.timeout)
	defer cancel()
	res := c.cfg.Cluster.Do(ctx, txn, caller.Options{User: access.System, Seen: c.clients[0], Once: true})
	for _, group := range append(c.splitFrom(c.placed), c.groups...) {
		index := c.clients[0].Newest(group)
		c.seen.Note(group, index)
		for _, seen := range c.clients[1:] {
			seen.Note(group, index)
		}
	}
	return res
}

// finishing is a transaction that has been answered, and still locks its keys.
type finishing struct {
	keys map[string]*entry
	done chan struct{} // closed under the executor's lock
}

func (c commit) sendUntilDecided(txn op.Txn, reservation uint64, keys map[string]*entry) op.Result {
	committed, cancel := c.cfg.Replicas.Committed(reservation)
	defer cancel()
	f := &finishing{keys: keys, done: make(chan struct{})}
	var res op.Result
	go func() {
		res = c.send(txn)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.finishing = slices.DeleteFunc(slices.Clone(c.finishing), func(other *finishing) bool { return other == f })
		close(f.done)
	}()
	select {
	case <-f.done:
		return res
	case <-committed:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-f.done:
	default:
		c.finishing = append(slices.Clip(c.finishing), f)
	}
	return op.Result{}
}

func (x *Executor) unfinished() []*finishing {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.finishing
}

func (f *finishing) wait(ctx context.Context) {
	select {
	case <-f.done:
	case <-ctx.Done():
	}
}

// AwaitFinished returns when the leaders have applied all jobs that were answered, or when ctx ends. Reads that do not wait for locks
// need it.
func (x *Executor) AwaitFinished(ctx context.Context) {
	for _, f := range x.unfinished() {
		f.wait(ctx)
	}
}

// awaitKeys waits a moment for this node's transactions that lock keys of the jobs. A run before their end would be lost.
func (b *batch) awaitKeys() {
	for _, f := range b.unfinished() {
		locked := func(key []byte) bool { return f.keys[string(key)] != nil }
		if slices.ContainsFunc(b.jobs, func(j *Job) bool { return slices.ContainsFunc(j.Keys, locked) }) {
			ctx, cancel := context.WithTimeout(b.ctx, reserveTime)
			f.wait(ctx)
			cancel()
		}
	}
}

// splitFrom returns the groups that were made after a map.
func (x *Executor) splitFrom(old *placement.Map) (groups []uint64) {
	if m := x.cfg.Cluster.Map(); m.Epoch != old.Epoch {
		for _, g := range m.Groups {
			if _, known := old.Group(g.ID); !known {
				groups = append(groups, g.ID)
			}
		}
	}
	return groups
}
