package cacheaside

import "time"

// load calls the source, stores the entries whose leases still hold, and releases the other leases. claimed is from before the claim.
// A contested load shares its result even if it is stored, since a delete may come before a watcher has read it.
func (f *flight) load(calls []*call, s slot, claimed time.Time) {
	run := sourceRun{flight: f, frame: newFrame(f, keysOf(calls)), leased: withLease(calls)}
	proof := f.loads.newProof()
	waited := make([]Patience, len(calls))
	for i, c := range calls {
		c.proof.Store(proof)
		c.source.Store(run.frame)
		waited[i] = lostLoad
		if c.token == 0 {
			waited[i] = NoPatience
		}
	}
	outcomes, failed := run.wait(s, claimed)
	if failed.Err != nil {
		f.shareFailure(run.leased)
		f.release(withLease(run.leased))
		f.reportUnseenPanic(failed.Err)
		f.fail(failed, calls...)
		return
	}
	f.shareOutcomes(calls, outcomes, func(c *call) bool { return c.isContested })
	f.store(calls, outcomes)
	f.shareOutcomes(calls, outcomes, func(c *call) bool { return c.isOutdated && !c.isContested })
	f.release(withLease(calls))
	for i, c := range calls {
		if outcomes[i].hasFailed() {
			f.fail(result{Outcome: outcomes[i]}, c)
		} else {
			f.finish(result{Outcome: outcomes[i], waited: waited[i]}, c)
		}
	}
}

// reportUnseenPanic reports the panic of a source whose caller has left.
func (f *flight) reportUnseenPanic(err error) {
	p, isPanic := ownPanic(err)
	if isPanic && !f.refreshes && f.request.ctx.Err() != nil {
		f.loads.Report(f.ctx, p.PanicError)
	}
}

// store completes the outcomes, and takes the token from each call whose lease it has ended.
func (f *flight) store(calls []*call, outcomes []Outcome) {
	var items []*item
	var positions []int
	for i, c := range calls {
		changesKey := outcomes[i].isStored() || c.replaces != 0 && !outcomes[i].hasFailed()
		if c.token != 0 && changesKey {
			items = append(items, &item{key: c.key, token: c.token, entry: outcomes[i].Entry})
			positions = append(positions, i)
		}
	}
	proof := f.loads.newProof()
	f.loads.sender.share(f.ctx, storing, items)
	var hidden failures
	for n, it := range items {
		c, o := calls[positions[n]], &outcomes[positions[n]]
		f.loads.sender.cluster.Wrote(c.key)
		switch {
		case it.answer.Found:
			c.proof.Store(proof)
			if o.isStored() {
				o.Version = it.answer.Version
				c.token = 0
			}
		case it.err == nil:
			c.isOutdated = true
		case f.loads.Strict && !f.refreshes:
			o.Err = it.err
		default:
			hidden.add(c.key, it.err)
			f.pause = failedRefreshPause
		}
		if IsOutage(it.err) {
			f.doubt(c)
		}
	}
	hidden.report(f, "storing")
}

// doubt postpones the release of a lease, so that the callers do not wait for a silent cluster a second time.
func (f *flight) doubt(c *call) {
	c.token = 0
	f.doubted = append(f.doubted, c)
}

// release ends leases before their calls end, so it cannot end that of the next call.
func (f *flight) release(calls []*call) {
	proof := f.loads.newProof()
	items := itemsOf(calls)
	f.loads.sender.share(f.ctx, releasing, items)
	for i, c := range calls {
		if items[i].err == nil && items[i].answer.Version == c.token {
			c.seen = sighting{lease: c.token, proof: proof}
		}
		if items[i].provesLease() {
			c.proof.Store(proof)
		}
		if items[i].err != nil {
			f.doubted = append(f.doubted, c)
		}
	}
}
