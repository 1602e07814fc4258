package main

// lockFaults break locks, fences, limits and the feed.
var lockFaults = []fault{
	// Locks, fences, limits and the feed.
	{
		name: "overtake", what: "Whoever wants few units of a lock overtakes those who wait for many.",
		edits: []edit{{`return // nobody overtakes whoever waits for more units`, `continue`}},
		nets:  []net{{"TestLocksGoByTheBook"}},
	},
	{
		name: "renewended", what: "A lease that has ended can be renewed.",
		edits: []edit{{"l.judge(graceOf(s))\n\ti := l.find(o.Token)\n\tif i < 0 {", "i := l.find(o.Token)\n\tif i < 0 {"}},
		nets:  []net{{"TestLocksGoByTheBook"}, {"TestAnOldTokenFreesAndExtendsNothing"}},
	},
	{
		name: "graceagain", what: "Each change of leader extends all leases, so that a dead holder keeps its lock while leaders change.",
		edits: []edit{{`last.now < last.led+graceEvery`, `false`}},
		nets:  []net{{"TestALeaseThatAnElectionCutsShortLastsALittleLonger"}},
	},
	{
		name: "oldguard", what: "A slot does not refuse a token that is older than the newest that was admitted there.",
		edits: []edit{{`case newest > o.Token:`, `case false:`}},
		nets:  []net{{"TestSimNoLateHolderWrites"}},
	},
	{
		name: "lateadmission", what: "A token is admitted however long ago it held the lock.",
		edits: []edit{{`(o.Since == 0 || now >= o.Since+lockop.AdmissionTime)`, `o.Since == 0`}},
		nets:  []net{{"TestATokenIsAdmittedOnlySoonAfterItsHolderWasSeen"}},
	},
	{
		name: "unseenholder", what: "A token is admitted to a slot without a look at the lock.",
		edits: []edit{{`opts.At(op.Linearizable)); held.Err != nil {`, `opts.At(op.Linearizable)); held.Err != nil && false {`}},
		nets:  []net{{"TestTheClusterRefusesALateHolder"}},
	},
	{
		name: "sleepon", what: "Whoever gets a lock is not woken.",
		edits: []edit{{`func(token uint64) { takeFrom(s, s.byKey, waited{hash, token}) }`, `func(uint64) {}`}},
		nets:  []net{{"TestWhoeverWaitsIsWokenByItsChange"}},
	},
	{
		name: "eventsofbefore", what: "A replica that was restored from a snapshot shows its old events as if none were missing.",
		edits: []edit{{`f.chunks, f.size, f.start = nil, 0, op.Cursor{}`, ``}},
		nets:  []net{{"TestEventsThatAreGoneAreSaidToBe"}},
	},
	{
		name: "untoldloss", what: "Events that are no longer kept are skipped without a word.",
		edits: []edit{{`case o.From.Compare(f.start) < 0:`, `case false:`}},
		nets:  []net{{"TestEventsThatAreGoneAreSaidToBe"}},
	},
	{
		name: "fulllimit", what: "A rate limit forgets what was taken.",
		edits: []edit{{`full = max(now, int64(binary.BigEndian.Uint64(rec.Value)))`, `_ = binary.BigEndian`}},
		nets:  []net{{"TestLimitsAreExact"}, {"TestRateLimits"}},
	},

	{
		name: "latelost", what: "A holder learns that its lock is lost when somebody else has it.",
		edits: []edit{{`margin := l.ttl / 20`, `margin := -l.ttl / 20`}},
		nets:  []net{{"TestSimTheHolderHearsFirst"}},
	},
	{
		name: "latework", what: "A worker completes a work that another one does by now.",
		edits: []edit{{`lockop.Held{Name: name, Token: w.Token}, record`, `record`}},
		nets:  []net{{"TestTheWorkOfADeadWorkerIsPassedOn"}},
	},
	{
		name: "emptypop", what: "A command that takes elements finds none where there are some, so a job waits for ever.",
		edits: []edit{{`return Fail(ErrWrongType), !rec.Tree`, `return Result{}, rec.Tree`}},
		nets:  []net{{"TestIdleWritesAnswerAsTheLogWould"}},
	},
	{
		name: "evictlock", what: "The lock of a Redis client is evicted if there are many others.",
		edits: []edit{{`kind = op.ClientLockKind`, `kind, r.Protected = op.ClientLockKind, false`}},
		nets:  []net{{"TestNoFloodTakesALockFromARedisClient"}, {"TestNoFloodTakesALockAway"}},
	},
	{
		name: "evicttwosteps", what: "The lock of a Redis client is evicted if it was taken with SETNX and EXPIRE.",
		edits: []edit{{`rec.Protected || becomesLock`, `rec.Protected && !becomesLock`}},
		nets:  []net{{"TestNoFloodTakesALockFromARedisClient"}, {"TestNoFloodTakesALockAway"}},
	},
	{
		name: "endlesslocks", what: "Locks of Redis clients take all memory.",
		edits: []edit{{`l.unyielding()+grow.Locks <= l.limit(grow.Granted)`, `true`}},
		nets:  []net{{"TestNoFloodTakesALockFromARedisClient"}},
	},
}
