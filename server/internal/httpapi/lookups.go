package httpapi

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

// Most reads of a key are answered from this node's memory, as a burst of the Redis port is. That needs no context and no second copy. Any
// read that would wait or fail goes to the cluster instead.

// lookups is the memory of a connection for such reads: of a key, and perhaps of its media type.
type lookups struct {
	account *budget.Account
	asked   [2]op.Lookup
	items   [2]op.Item
	found   int    // how many items are set
	index   uint64 // that they show
	keep    func(i int, res *op.Result) (more bool)
}

// Reserve implements op.Reserver.
func (l *lookups) Reserve(size int) bool {
	return size <= budget.Allowance || l.account.TryReserve(answerCopies*size)
}

func (l *lookups) keepResult(i int, res *op.Result) (more bool) {
	if res.Err != nil || !l.Reserve(len(res.Value)) {
		return false
	}
	l.items[i] = op.Item{Found: res.Found, Version: res.Version, Value: bytes.Clone(res.Value), TTL: res.TTL}
	l.found++
	l.index = max(l.index, res.Index)
	return true
}

// readHere is read for a Get or an MGet of the given keys, which share a slot. The result has them as Items.
func (c *call) readHere(o op.Read, keys ...[]byte) (res op.Result, answered bool) {
	cfg := &c.server.cfg
	level := cfg.Cluster.Served(c.reads.Level)
	fits := level == op.Fresh || level == op.Local || level == op.Session
	if !fits || cfg.Replicas == nil || len(c.key) > op.MaxKey || cfg.Held.Stalled() || opcodec.Forbids(o, c.reads.User) != nil {
		return res, false
	}
	l := &c.client.lookups
	if l.keep == nil {
		l.account = c.client.account
		l.keep = l.keepResult
	}
	m := cfg.Cluster.Map()
	slot := m.SlotOf(c.key)
	group := m.Owner(slot)
	for i, key := range keys {
		l.asked[i] = op.Lookup{Key: key, Slot: slot, Epoch: m.Epoch, Fresh: level == op.Fresh, Reader: l}
		if level == op.Session {
			l.asked[i].Bound = c.seen.Newest(group)
		}
	}
	l.found = 0
	l.index = 0
	l.account.SetPurpose(budget.Computing)
	cfg.Replicas.LookUp(l.asked[:len(keys)], l.keep)
	c.items = l.items
	clear(l.items[:])
	clear(l.asked[:])
	if l.found < len(keys) {
		return res, false
	}
	c.seen.Note(group, l.index)
	return c.holdResult(op.Result{Items: c.items[:len(keys)]}), true
}
