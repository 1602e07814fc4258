package op

import "cmp"

// WatchLoads tells what has become of the loads of keys of one group. It waits while each key still has the lease that the sender knows.
// Only a change of the first one ends that wait early.
//
// Result: Items has one item per key. If the key has a usable value, it is as for [MGet]. Otherwise Version is the token of the lease or 0,
// and TTL is how long that lasts. See also [Item.IsOutdatedLease]. Unmet says that nothing has changed. Then Next is the key of the first lease,
// and TTL is that of its item.
type WatchLoads struct {
	Loads  []Load
	Tokens []uint64 // of the known leases, one for each load. 0 is none, and the complement stands for an outdated lease
	Wait   int64    // how long the answer may take, in ms
}

func (WatchLoads) Code() Code                   { return CodeWatchLoads }
func (o WatchLoads) NumSlots() int              { return len(o.Loads) }
func (o WatchLoads) KeyAt(_ Hash, i int) []byte { return o.Loads[i].Key }
func (o WatchLoads) Patience() int64            { return o.Wait }

func (o WatchLoads) Check(l Limits) *Error {
	if len(o.Tokens) != len(o.Loads) {
		return Invalid("tokens", "are %d for %d keys", len(o.Tokens), len(o.Loads))
	}
	return cmp.Or(checkKeys(keysOfLoads(o.Loads), l), CheckWait(o.Wait))
}

func (o WatchLoads) AppendTo(b []byte) []byte {
	return AppendInt(AppendBytes(appendLoads(b, o.Loads), Words(o.Tokens...)), o.Wait)
}

func (r *Decoder) watchLoads() Op {
	o := WatchLoads{Loads: r.loads()}
	words := r.Bytes("tokens")
	o.Wait = r.Int("wait")
	if len(words) != 8*len(o.Loads) {
		r.Fail("tokens: needs 8 bytes for each key")
		return o
	}
	o.Tokens = make([]uint64, len(o.Loads))
	for i := range o.Tokens {
		o.Tokens[i] = WordAt(words, i)
	}
	return o
}

func (o WatchLoads) Read(v View) Result {
	res := Result{Items: make([]Item, len(o.Loads)), Unmet: len(o.Loads) > 0}
	var values MGet
	var positions []int // of values.Keys
	for i, l := range o.Loads {
		if !l.isNeeded(v.Peek(l.Key)) {
			values.Keys = append(values.Keys, l.Key)
			positions = append(positions, i)
			continue
		}
		lease := leaseOf(v, l.Key)
		res.Items[i] = lease.item()
		res.Items[i].TTL = UntilDeadline(lease.deadline, v.Now())
		res.Unmet = res.Unmet && lease.token != 0 && res.Items[i].KnownLease() == o.Tokens[i]
	}
	if len(positions) > 0 {
		return withValues(res.Items, positions, values.Read(v))
	}
	if res.Unmet {
		res.Next = v.SlotHash().LeaseKey(o.Loads[0].Key)
		res.TTL = res.Items[0].TTL
	}
	return res
}

// KnownLease returns the element of [WatchLoads.Tokens] for the lease that an item shows.
func (it *Item) KnownLease() uint64 {
	if it.IsOutdatedLease() {
		return ^it.Version
	}
	return it.Version
}

// withValues puts the items of an MGet at some positions.
func withValues(items []Item, positions []int, values Result) Result {
	if values.Err != nil {
		return values
	}
	for n, i := range positions {
		items[i] = values.Items[n]
	}
	return Result{Items: items}
}

// Awaits waits for a change of the first lease, or for its end.
func (WatchLoads) Awaits(_ Hash, res *Result) (c Change, most int64, waits bool) {
	return Change{Key: res.Next}, res.TTL, res.Unmet
}
