package cacheaside

import (
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// This file has the requests of a cache. Each is for any number of keys of one group.

// step is a kind of request.
type step uint8

const (
	reading step = iota
	claiming
	renewing
	shortening // a renewal for shortLeaseTime
	releasing
	sharing
	storing
	watching // for longWatch
	polling  // the same, for shortWatch
	looking  // the same, without waiting. Only this answer is recent enough for a sighting
)

// item is one key of a step.
type item struct {
	key      string
	replaces uint64 // as in op.Load
	token    uint64 // of the lease to store with, or as in op.WatchLoads
	since    uint64 // as in op.WatchLoads
	entry    Entry  // to store. To share, its Bytes are as in share.go

	submission *submission // of a shared request
	isAnswered atomic.Bool

	// The answer. For a store, its Found says that the lease has held.
	answer op.Item
	index  uint64 // in the group's log
	err    error
}

func (s step) writes() bool { return s >= claiming && s <= storing }

// wait returns how long the answer may take on purpose.
func (s step) wait() time.Duration {
	switch s {
	case watching:
		return longWatch
	case polling:
		return shortWatch
	default:
		return 0
	}
}

// level makes the answer to a request that waits no older than that to the claim.
func (s step) level() op.Level {
	if s == reading || s == looking {
		return op.Fresh
	}
	return op.Session
}

func (s step) newOp(items []*item, owner uint64, facts *compat.Facts) op.Op {
	switch s {
	case reading:
		if len(items) == 1 {
			return op.Get{Key: []byte(items[0].key)}
		}
		return op.MGet{Keys: keysOfItems(items)}
	case claiming:
		return op.ClaimLoads{Loads: loadsOf(items), Owner: owner, TTL: leaseTime.Milliseconds(), Lasting: facts.LastingLoads}
	case renewing:
		return op.RenewLoads{Keys: keysOfItems(items), Owner: owner, TTL: leaseTime.Milliseconds()}
	case shortening:
		return op.RenewLoads{Keys: keysOfItems(items), Owner: owner, TTL: shortLeaseTime.Milliseconds()}
	case releasing:
		return op.RenewLoads{Keys: keysOfItems(items), Owner: owner}
	case sharing:
		return shareOp(items)
	case storing:
		return storeOp(items)
	default:
		return watchOp(items, s.wait(), facts)
	}
}

func keysOfItems(items []*item) [][]byte {
	keys := make([][]byte, len(items))
	for i, it := range items {
		keys[i] = []byte(it.key)
	}
	return keys
}

func loadsOf(items []*item) []op.Load {
	loads := make([]op.Load, len(items))
	for i, it := range items {
		loads[i] = op.Load{Key: []byte(it.key), Replaces: it.replaces}
	}
	return loads
}

// storeOp deletes the value that was to be replaced if an entry is not stored.
func storeOp(items []*item) op.Op {
	series := txnop.Series{Ops: make([]op.Op, len(items))}
	for i, it := range items {
		leased := op.Cond{Kind: op.CondLease, Version: it.token}
		if !it.entry.isStored() {
			series.Ops[i] = op.Delete{Key: []byte(it.key), Cond: leased}
			continue
		}
		ttl := (it.entry.TTL + time.Millisecond - 1).Milliseconds()
		series.Ops[i] = op.Set{Key: []byte(it.key), Value: it.entry.Bytes, TTL: ttl, Cond: leased}
	}
	return series
}

func shareOp(items []*item) op.Op {
	results := make([]op.LoadResult, len(items))
	for i, it := range items {
		results[i] = op.LoadResult{Key: []byte(it.key), Token: it.token, Data: it.entry.Bytes}
	}
	return op.ShareLoads{Results: results}
}

func watchOp(items []*item, wait time.Duration, facts *compat.Facts) op.Op {
	if !facts.LastingLoads {
		return op.AwaitLoads{Loads: loadsOf(items), Wait: wait.Milliseconds()}
	}
	o := op.WatchLoads{Loads: loadsOf(items), Wait: wait.Milliseconds()}
	for _, it := range items {
		o.Tokens = append(o.Tokens, it.token)
		o.Since = append(o.Since, it.since)
	}
	return o
}

// answerOf returns the part of a result for the key at a position.
func answerOf(o op.Op, res *op.Result, position int) (op.Item, error) {
	switch {
	case o.Code() == op.CodeGet:
		return op.Item{Value: res.Value, Version: res.Version, TTL: res.TTL, Found: res.Found}, nil
	case o.Code() == op.CodeSeries:
		return storeAnswerOf(res, position)
	case o.Code() == op.CodeShareLoads:
		return op.Item{}, nil
	case o.Code() == op.CodeAwaitLoads && res.Unmet: // it tells no tokens
		return op.Item{Version: 1, TTL: res.TTL}, nil
	case position >= len(res.Items):
		return op.Item{}, op.Unavailable("the answer has too few items")
	case o.Code() == op.CodeAwaitLoads && res.Items[position].Version == o.(op.AwaitLoads).Loads[position].Replaces:
		return op.Item{}, nil
	}
	return res.Items[position], nil
}

func storeAnswerOf(series *op.Result, position int) (op.Item, error) {
	if position >= len(series.Results) {
		return op.Item{}, op.Unavailable("the group has refused too many other values of the batch")
	}
	res := &series.Results[position]
	if res.Err != nil {
		return op.Item{}, res.Err
	}
	if res.Unmet {
		return op.Item{}, nil
	}
	return op.Item{Found: true, Version: res.Version}, nil
}
