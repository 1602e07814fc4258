package exec

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
)

// Under a prefix lock, a deleted key needs no entry: it is only listed. If a later command uses it, it gets an entry that begins as deleted.
// While that exists, it takes the place of the listing.

// listBytes is the size of a list on its way to a group.
const listBytes = 1 << 20

// DeleteListed deletes a key under a prefix lock, with its keyspace event. If ok is false, the caller must delete it in the usual way.
func (t *Tx) DeleteListed(key []byte) (existed, ok bool) {
	t.deletes = true
	if t.source.lock == nil || !t.mayList(key) {
		return false, false
	}
	e := t.byKey[string(key)]
	switch {
	case e != nil && !e.isDisposable():
		return false, false
	case e != nil:
		existed = e.present
	case !t.listed.has(key):
		existed = t.isStored(key)
	}
	if !existed {
		return false, true
	}
	added := t.listed.add(key)
	if !added {
		return false, false
	}
	if e != nil {
		t.showListed(e)
	}
	t.writes++
	t.checkOrder(key)
	t.HoldUnlimited(listedCost + len(key))
	return true, true
}

func (t *Tx) mayList(key []byte) bool {
	permitted := t.user.MayAll() || t.user.Writes(key)
	return permitted && t.err == nil && op.KindOf(key) == op.ValueKind && t.limits.CheckKey(key) == nil
}

// showListed makes the entry of a listed key deleted. No savepoint takes that back, unless it takes back the listing.
func (t *Tx) showListed(e *entry) {
	t.fetch(e)
	e.assembled.bytes = nil
	e.draft = draft{written: true, valued: true}
	if t.named {
		e.events = [][]byte{[]byte("gdel")}
	}
}

// unlist takes back the listings behind a position.
func (t *Tx) unlist(position int) {
	for key := range t.listed.since(position) {
		if e := t.byKey[string(key)]; e != nil {
			e.reset()
		}
	}
	t.listed.truncate(position)
}

// Listed ranges over the deleted keys that [Tx.KeyChanges] leaves out.
func (t *Tx) Listed(yield func(key []byte) bool) {
	for key := range t.listed.since(0) {
		if t.byKey[string(key)] == nil && !yield(key) {
			return
		}
	}
}

// sendLists stores the listed keys in their groups. It lets txn require the lists and the lock, and end the lock.
func (t *Tx) sendLists(txn *op.Txn) *op.Error {
	l := t.source.lock
	for key := range t.Listed {
		g := l.groups[t.source.groupOfKey(key)]
		g.list = prefixlock.Append(g.list, key)
		if len(g.list) < listBytes {
			continue
		}
		if err := l.sendList(g); err != nil {
			return err
		}
	}
	present := op.Cond{Kind: op.CondPresent}
	var unlocks []op.Op
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		g := l.groups[id]
		if err := l.sendList(g); err != nil {
			return err
		}
		unlocks = append(unlocks, op.Delete{Key: g.key})
		txn.Compares = append(txn.Compares, op.Compare{Key: g.key, Cond: present})
		for number := range g.lists {
			txn.Compares = append(txn.Compares, op.Compare{Key: prefixlock.ListKey(g.key, number), Cond: present})
		}
	}
	txn.Then = append(unlocks, txn.Then...)
	return nil
}

func (l *prefixLock) sendList(g *lockedGroup) *op.Error {
	if len(g.list) == 0 {
		return nil
	}
	res := l.send(l.held, op.Attach{Key: prefixlock.ListKey(g.key, g.lists), Value: g.list})
	g.list = nil
	g.lists++
	return res.Err
}

// observeListed tells a job of the listed keys, whose new versions are unknown.
func (t *Tx) observeListed(j *Job) {
	unknown := op.Fail(op.UnknownOutcome("the version of a listed key"))
	for key := range t.Listed {
		j.Observe(op.Delete{Key: key}, &unknown)
	}
}
