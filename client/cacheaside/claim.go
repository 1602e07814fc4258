package cacheaside

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/caller"
)

// awaitTime is how long one request waits for the loads of others.
const awaitTime = 2 * time.Second

// claim sends the requests for the leases of one round of a flight. Each step is one request per group and thousand keys.
type claim struct {
	cluster *Cluster
	guard   *Guard
	owner   uint64
	doubted []*call // whose leases may exist, although nobody renews them
}

// request is one step for some calls.
type request struct {
	calls []*call
	bytes [][]byte // the values that it sends, or nil
	wait  time.Duration
	read  bool
	// newOp gets the positions of a batch in calls.
	newOp func(batch []int) op.Op
	done  func(position, inBatch int, res *op.Result)
}

// send calls r.done once for each call.
func (cl *claim) send(ctx context.Context, r request) {
	var pairs []op.Pair
	positions := make(map[string]int, len(r.calls))
	size := 0
	for i, c := range r.calls {
		if cl.guard.bypasses(c.Key, !r.read) {
			r.done(i, 0, &op.Result{Err: ErrBypassed})
			continue
		}
		pair := op.Pair{Key: []byte(c.Key)}
		if r.bytes != nil {
			pair.Value = r.bytes[i]
		}
		positions[c.Key] = i
		pairs = append(pairs, pair)
		size += len(pair.Value)
	}
	if len(pairs) == 0 {
		return
	}
	newOp := func(batch []op.Pair) op.Op {
		at := make([]int, len(batch))
		for n, pair := range batch {
			at[n] = positions[string(pair.Key)]
		}
		return r.newOp(at)
	}
	bounded, cancel := cl.guard.bound(ctx, len(pairs), size, r.wait)
	defer cancel()
	cl.cluster.doMany(bounded, pairs, op.Session, newOp, func(pair, inBatch int, res *op.Result) {
		key := string(pairs[pair].Key)
		if res.Err != nil {
			cl.guard.note(ctx, key, !r.read, res.Err)
		}
		r.done(positions[key], inBatch, res)
	})
}

func loadsAt(calls []*call, batch []int) []op.Load {
	loads := make([]op.Load, len(batch))
	for n, i := range batch {
		loads[n] = op.Load{Key: []byte(calls[i].Key), Replaces: calls[i].Replaces}
	}
	return loads
}

// acquire sets the tokens of the calls, and returns their errors.
func (cl *claim) acquire(ctx context.Context, calls []*call) []error {
	errs := make([]error, len(calls))
	cl.send(ctx, request{
		calls: calls,
		newOp: func(batch []int) op.Op {
			return op.ClaimLoads{Loads: loadsAt(calls, batch), Owner: cl.owner, TTL: leaseTime.Milliseconds()}
		},
		done: func(i, inBatch int, res *op.Result) {
			o := itemOf(res, inBatch)
			calls[i].token = o.Version
			errs[i] = o.Err
			if res.Err != nil && res.Err != ErrBypassed && !isMistake(res.Err) {
				cl.doubted = append(cl.doubted, calls[i])
			}
		},
	})
	return errs
}

// isMistake reports whether a request was refused as a whole, and not for lack of memory.
func isMistake(err *op.Error) bool { return err.Is(op.ErrRefused) && !err.Is(op.ErrOutOfMemory) }

// await returns the entries of the calls, once nobody loads them. After awaitTime they count as absent. The level Session makes the
// answer no older than that to the claim.
func (cl *claim) await(ctx context.Context, calls []*call) []Outcome {
	outcomes := make([]Outcome, len(calls))
	cl.send(ctx, request{
		calls: calls, read: true, wait: awaitTime,
		newOp: func(batch []int) op.Op {
			return op.AwaitLoads{Loads: loadsAt(calls, batch), Wait: awaitTime.Milliseconds()}
		},
		done: func(i, inBatch int, res *op.Result) {
			if !res.Unmet {
				outcomes[i] = itemOf(res, inBatch)
			}
		},
	})
	return outcomes
}

func withLease(calls []*call) (leased []*call) {
	for _, c := range calls {
		if c.token != 0 {
			leased = append(leased, c)
		}
	}
	return leased
}

func (cl *claim) extend(ctx context.Context, calls []*call, ttl time.Duration, done func(*call, Outcome)) {
	cl.send(ctx, request{
		calls: calls,
		newOp: func(batch []int) op.Op {
			keys := make([][]byte, len(batch))
			for n, i := range batch {
				keys[n] = []byte(calls[i].Key)
			}
			return op.RenewLoads{Keys: keys, Owner: cl.owner, TTL: ttl.Milliseconds()}
		},
		done: func(i, inBatch int, res *op.Result) { done(calls[i], itemOf(res, inBatch)) },
	})
}

// renew returns the calls whose leases hold, and those whose leases have ended. The rest got no answer, or has no lease.
func (cl *claim) renew(ctx context.Context, calls []*call) (held, lost []*call) {
	cl.extend(ctx, withLease(calls), leaseTime, func(c *call, o Outcome) {
		switch {
		case o.Err != nil:
		case o.Version == c.token:
			held = append(held, c)
		default:
			if o.Version != 0 { // a late repeat of the claim has made it
				cl.doubted = append(cl.doubted, c)
			}
			c.token = 0
			lost = append(lost, c)
		}
	})
	return held, lost
}

func (cl *claim) release(ctx context.Context, calls []*call) {
	cl.extend(ctx, withLease(calls), 0, func(c *call, o Outcome) {
		if o.Err != nil {
			cl.doubted = append(cl.doubted, c)
		}
	})
}

// releasePatiently releases the doubted leases within the client's time limit. If that fails too, they expire.
func (cl *claim) releasePatiently(ctx context.Context) {
	pairs := make([]op.Pair, len(cl.doubted))
	for i, c := range cl.doubted {
		pairs[i].Key = []byte(c.Key)
	}
	release := func(batch []op.Pair) op.Op { return op.RenewLoads{Keys: caller.Keys(batch), Owner: cl.owner} }
	cl.cluster.doMany(ctx, pairs, op.Session, release, func(int, int, *op.Result) {})
}

// storeResult is what became of a loaded entry.
type storeResult struct {
	leased  bool // its lease has held until the write
	version uint64
	err     error
}

// store writes the entries of the calls that have a lease, and so ends it. An absent entry removes the value that was to be replaced.
func (cl *claim) store(ctx context.Context, calls []*call, entries []Entry) []storeResult {
	results := make([]storeResult, len(calls))
	r := request{}
	var origins []int // positions in calls
	limits := cl.cluster.Caller.Map().Limits()
	for i, c := range calls {
		if c.token == 0 {
			continue
		}
		if err := (op.Set{Key: []byte(c.Key), Value: entries[i].Bytes}).Check(limits); err != nil { // it would fail the whole batch
			results[i].err = err
			cl.doubted = append(cl.doubted, c)
			continue
		}
		r.calls = append(r.calls, c)
		r.bytes = append(r.bytes, entries[i].Bytes)
		origins = append(origins, i)
	}
	r.newOp = func(batch []int) op.Op {
		series := txnop.Series{Ops: make([]op.Op, len(batch))}
		for n, i := range batch {
			series.Ops[n] = storeOp(r.calls[i], entries[origins[i]])
		}
		return series
	}
	r.done = func(i, inBatch int, res *op.Result) {
		result := storeResultOf(res, inBatch)
		results[origins[i]] = result
		cl.cluster.Wrote(r.calls[i].Key)
		if result.err != nil {
			cl.doubted = append(cl.doubted, r.calls[i])
		}
	}
	cl.send(ctx, r)
	return results
}

func storeOp(c *call, e Entry) op.Op {
	leased := op.Cond{Kind: op.CondLease, Version: c.token}
	if !e.Found {
		return op.Delete{Key: []byte(c.Key), Cond: leased}
	}
	ttl := (e.TTL + time.Millisecond - 1).Milliseconds()
	return op.Set{Key: []byte(c.Key), Value: e.Bytes, TTL: ttl, Cond: leased}
}

func storeResultOf(series *op.Result, inBatch int) storeResult {
	switch {
	case series.Err != nil:
		return storeResult{err: series.Err}
	case inBatch >= len(series.Results):
		return storeResult{err: op.Unavailable("the group has refused too many other values of the batch")}
	}
	res := &series.Results[inBatch]
	switch {
	case res.Err != nil:
		return storeResult{err: res.Err}
	case res.Unmet:
		return storeResult{}
	}
	return storeResult{leased: true, version: res.Version}
}
