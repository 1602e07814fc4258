package op

import (
	"bytes"
	"cmp"
)

// A load may share its result with the clients that watch its lease. They need it if the key has no value afterwards.
//
// The result lies beside the lease, in a record of the same kind. Its value is the token, the length of the key, the key and the result.
// It is empty after an outdated load that has shared nothing.
// No write or delete of the key changes it, so a client must prove that the load is not too old for its callers.

const (
	// sharedResultTime is how long a shared result stays, in ms.
	sharedResultTime = 2000
	// unstoredTime is that of markUnstored. It is short, since each load of a missing row leaves such a record.
	unstoredTime = 500
)

// ShareLoads keeps the results of loads of one group for [WatchLoads]. It leaves out a result whose lease has ended, or for which the
// group has no room to spare. Result: Number counts those that it has kept.
type ShareLoads struct {
	Results []LoadResult
}

// LoadResult is the result of the load that has the lease with Token. Only clients read Data.
type LoadResult struct {
	Key   []byte
	Token uint64
	Data  []byte
}

func (ShareLoads) Code() Code                   { return CodeShareLoads }
func (o ShareLoads) NumSlots() int              { return len(o.Results) }
func (o ShareLoads) KeyAt(_ Hash, i int) []byte { return o.Results[i].Key }

func (o ShareLoads) Check(l Limits) *Error {
	keys := make([][]byte, len(o.Results))
	var tooLong *Error
	for i, r := range o.Results {
		keys[i] = r.Key
		tooLong = cmp.Or(tooLong, checkValue(r.Data, l))
	}
	return cmp.Or(checkKeys(keys, l), tooLong)
}

func (o ShareLoads) AppendTo(b []byte) []byte {
	b = AppendArray(b, len(o.Results))
	for _, r := range o.Results {
		b = AppendBytes(AppendUint(AppendBytes(AppendArray(b, 3), r.Key), r.Token), r.Data)
	}
	return b
}

func (r *Decoder) shareLoads() Op {
	results := make([]LoadResult, r.List("results", MaxKeys))
	for i := range results {
		r.Tuple("result", 3)
		results[i] = LoadResult{Key: r.Bytes("key"), Token: r.Uint("token"), Data: r.Bytes("data")}
	}
	return ShareLoads{Results: results}
}

func (o ShareLoads) Apply(s State) Result {
	if err := o.Check(Limits{MaxValue: MaxValueLimit}); err != nil {
		return Fail(err) // a log must not hold it
	}
	var res Result
	for _, r := range o.Results {
		kept := r.keep(s.(Group))
		if kept {
			res.Number++
		}
	}
	return res
}

func (r LoadResult) keep(g Group) bool {
	lease := leaseOf(g, r.Key)
	if !lease.lasting || lease.token != r.Token {
		return false
	}
	return storeSharedResult(g, r.Key, r.encode(), sharedResultTime)
}

func (r LoadResult) encode() []byte {
	return bytes.Join([][]byte{Words(r.Token, uint64(len(r.Key))), r.Key, r.Data}, nil)
}

// markUnstored gives a load that has neither stored nor shared anything a result without data. So watchers can tell it from a load whose
// value was deleted at once.
func markUnstored(g Group, key []byte, token uint64) {
	if sharedResultOf(g, key).Token != token {
		storeSharedResult(g, key, LoadResult{Key: key, Token: token}.encode(), unstoredTime)
	}
}

func storeSharedResult(g Group, key, value []byte, ttl int64) (stored bool) {
	name := sharedResultKey(g.SlotHash(), key)
	if !g.HasSpareRation(g.Cost(len(name), len(value))) {
		return false
	}
	_, _, err := g.Store(name, Record{Value: value, Deadline: g.Now() + ttl, Protected: true, Rationed: true})
	return err == nil
}

// markContested tells the next load to share its result.
func markContested(g Group, key []byte) {
	if isContested(g, key) {
		g.Amend(sharedResultKey(g.SlotHash(), key), g.Now()+sharedResultTime, true)
		return
	}
	storeSharedResult(g, key, nil, sharedResultTime)
}

func isContested(v Reader, key []byte) bool {
	_, found := v.Peek(sharedResultKey(v.SlotHash(), key))
	return found
}

func sharedResultKey(h Hash, key []byte) []byte { return append(h.LeaseKey(key), 'r') }

// IsLeaseKey tells the key of a lease from that of a shared result. Both have [LeaseKind].
func IsLeaseKey(key []byte) bool { return len(key) == AttachedHead+8 }

// sharedResultOf returns the zero value if no load of the key has shared its result lately.
func sharedResultOf(v Reader, key []byte) LoadResult {
	const head = 16
	rec, _ := v.Lookup(sharedResultKey(v.SlotHash(), key))
	if len(rec.Value) < head || WordAt(rec.Value, 1) != uint64(len(key)) {
		return LoadResult{}
	}
	data, isOfKey := bytes.CutPrefix(rec.Value[head:], key)
	if !isOfKey {
		return LoadResult{}
	}
	return LoadResult{Key: key, Token: WordAt(rec.Value, 0), Data: data}
}

// item has no version, unlike that of a stored value.
func (r LoadResult) item() Item {
	return Item{Found: true, Value: append(Words(r.Token), r.Data...)}
}

// SharedResult is for the items of [WatchLoads]. The token is 0 if the item is no shared result.
func (it *Item) SharedResult() (token uint64, data []byte) {
	if !it.Found || it.Version != 0 || len(it.Value) < 8 {
		return 0, nil
	}
	return WordAt(it.Value, 0), it.Value[8:]
}
