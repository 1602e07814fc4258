package exec

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Under a prefix lock, a deleted key needs no entry: it is only listed. If a later command uses it, it gets an entry that begins as deleted.
// While that exists, it takes the place of the listing.

// listBytes is the size of a list on its way to a group.
const listBytes = 1 << 20

// DeleteListed deletes a key under a prefix lock, with its keyspace event. If ok is false, the caller must delete it in the usual way.
func (k *Locking) DeleteListed(key []byte) (existed, ok bool) {
	t := k.tx
	k.deletes = true
	if t.source.lock == nil || !k.mayList(key) {
		return false, false
	}
	e := t.byKey[string(key)]
	switch {
	case e != nil && !e.isDisposable():
		return false, false
	case e != nil:
		existed = e.present
	case !k.listed.has(key):
		existed = k.isStored(key)
	}
	if !existed {
		return false, true
	}
	added := k.listed.add(key)
	if !added {
		return false, false
	}
	if e != nil {
		k.showListed(e)
	}
	t.writeSet.countOther()
	k.checkOrder(key)
	t.memory.HoldUnlimited(listedCost + len(key))
	return true, true
}

func (k *Locking) mayList(key []byte) bool {
	t := k.tx
	permitted := t.user.MayAll() || t.user.Writes(key)
	return permitted && t.err == nil && op.KindOf(key) == op.ValueKind && t.limits.CheckKey(key) == nil
}

func (k *Locking) isListed(key []byte) bool { return k.listed.has(key) }

// listEnd returns a position for unlist.
func (k *Locking) listEnd() int { return k.listed.end() }

// showListed makes the entry of a listed key deleted. No savepoint takes that back, unless it takes back the listing.
func (k *Locking) showListed(e *entry) {
	k.tx.loader.fetch(e)
	e.assembled.bytes = nil
	e.draft = draft{written: true, valued: true}
	if k.tx.events.Named() {
		e.events = [][]byte{[]byte("gdel")}
	}
}

// unlist takes back the listings behind a position.
func (k *Locking) unlist(position int) {
	for key := range k.listed.since(position) {
		if e := k.tx.byKey[string(key)]; e != nil {
			e.reset()
		}
	}
	k.listed.truncate(position)
}

// Listed ranges over the deleted keys that [Tx.KeyChanges] leaves out.
func (k *Locking) Listed(yield func(key []byte) bool) {
	for key := range k.listed.since(0) {
		if k.tx.byKey[string(key)] == nil && !yield(key) {
			return
		}
	}
}

// sendLists stores the listed keys in their groups. It lets txn require the lists and the lock, and end the lock.
func (k *Locking) sendLists(txn *txnop.Txn) *op.Error {
	l := k.tx.source.lock
	for key := range k.Listed {
		g := l.groups[k.tx.source.groupOfKey(key)]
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
func (k *Locking) observeListed(j *Job) {
	unknown := op.Fail(op.UnknownOutcome("the version of a listed key"))
	for key := range k.Listed {
		j.Observe(op.Delete{Key: key}, &unknown)
	}
}
