package op

import "cmp"

// WatchLoads tells what has become of the loads of keys of one group. It waits while each key still has the lease that the sender knows.
// Only a change of the first one ends that wait early.
//
// Result: Items has one item per key. If the key has a usable value, it is as for [MGet]. Otherwise it may be an [Item.SharedResult].
// Otherwise Version is the token of the lease or 0, and TTL is how long that lasts. See also [Item.IsOutdatedLease]. Unmet says that nothing
// has changed. Then Next is the key of the first lease, and TTL is that of its item.
type WatchLoads struct {
	Loads  []Load
	Tokens []uint64 // of the known leases, one for each load. 0 is none, and the complement stands for an outdated lease
	Since  []uint64 // for each load, the lowest token whose shared result is wanted. 0 wants none
	Wait   int64    // how long the answer may take, in ms
}

func (WatchLoads) Code() Code                   { return CodeWatchLoads }
func (o WatchLoads) NumSlots() int              { return len(o.Loads) }
func (o WatchLoads) KeyAt(_ Hash, i int) []byte { return o.Loads[i].Key }
func (o WatchLoads) Patience() int64            { return o.Wait }

func (o WatchLoads) Check(l Limits) *Error {
	if len(o.Tokens) != len(o.Loads) || len(o.Since) != len(o.Loads) {
		return Invalid("tokens", "are %d, and since has %d, for %d keys", len(o.Tokens), len(o.Since), len(o.Loads))
	}
	return cmp.Or(checkKeys(keysOfLoads(o.Loads), l), CheckWait(o.Wait))
}

func (o WatchLoads) AppendTo(b []byte) []byte {
	b = AppendBytes(appendLoads(b, o.Loads), Words(o.Tokens...))
	return AppendInt(AppendBytes(b, Words(o.Since...)), o.Wait)
}

func (r *Decoder) watchLoads() Op {
	loads := r.loads()
	return WatchLoads{Loads: loads, Tokens: r.tokens("tokens", len(loads)), Since: r.tokens("since", len(loads)), Wait: r.Int("wait")}
}

func (r *Decoder) tokens(field string, keys int) []uint64 {
	words := r.Bytes(field)
	if len(words) != 8*keys {
		r.Fail("%s: needs 8 bytes for each key", field)
		return nil
	}
	tokens := make([]uint64, keys)
	for i := range tokens {
		tokens[i] = WordAt(words, i)
	}
	return tokens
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
		shared := sharedResultOf(v, l.Key)
		if o.Since[i] != 0 && shared.Token >= o.Since[i] {
			res.Items[i] = shared.item()
			res.Unmet = false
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
