package cacheaside

import "slices"

// The holder of a lease can share its result with the processes that watch it, see op.ShareLoads. If that fails, they load for themselves.

// A shared result begins with one of these bytes.
const (
	sharedMissing byte = iota
	sharedValue        // which follows
	sharedFailure      // of the source
)

// shareOutcomes leaves out what the source does not want to be stored.
func (f *flight) shareOutcomes(calls []*call, outcomes []Outcome, isChosen func(*call) bool) {
	var items []*item
	for i, c := range calls {
		o := &outcomes[i]
		if c.token == 0 || !isChosen(c) || o.hasFailed() || o.TTL == NotStored {
			continue
		}
		data := []byte{sharedMissing}
		if o.Found {
			data = slices.Concat([]byte{sharedValue}, o.Bytes)
		}
		items = append(items, &item{key: c.key, token: c.token, entry: Entry{Bytes: data}})
	}
	f.sendResults(items)
}

// shareFailure lets watchers tell a failure from a missing row. They then join no batch that may fail again.
func (f *flight) shareFailure(leased []*call) {
	items := itemsOf(leased)
	for _, it := range items {
		it.entry.Bytes = []byte{sharedFailure}
	}
	f.sendResults(items)
	for i, c := range leased {
		if IsOutage(items[i].err) {
			f.doubt(c)
		}
	}
}

func (f *flight) sendResults(items []*item) {
	if len(items) > 0 && f.loads.sender.cluster.facts().LastingLoads {
		f.loads.sender.share(f.ctx, sharing, items)
	}
}

// sharedResult decodes what the holder of the lease with token has shared.
func sharedResult(token uint64, data []byte) result {
	if len(data) == 0 { // it has stored and shared nothing
		return result{isRetry: true, sharedBy: token, waited: NoPatience}
	}
	if data[0] >= sharedFailure {
		return result{isRetry: true, isSourceError: true, sharedBy: token, waited: NoPatience}
	}
	entry := Entry{Bytes: data[1:], Found: data[0] == sharedValue}
	return result{Outcome: Outcome{Entry: entry, IsForeign: true}, sharedBy: token, waited: lostLoad}
}
