package main

const (
	cacheModel = "TestSimNoCallerGetsARowThatWasInvalidatedBeforeItCame"
	cacheRules = "TestSimLoadsFollowTheirRules"
)

// loadFaults let a cache store or serve a row that was invalidated, or load one too often or too late.
var loadFaults = []fault{
	{
		name: "idledelete", what: "The delete of an absent key never reaches the log.",
		edits: []edit{{`o.Cond.idle(v, o.Key, !v.HasLease(o.Key))`, `o.Cond.idle(v, o.Key, true)`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "spanningdelete", what: "A transaction over several groups leaves the lease of an absent key.",
		edits: []edit{{`if found || o.HasLease(key) {`, `if found {`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "latejoin", what: "A caller takes the result of any load that it has joined.",
		edits: []edit{{`return uint64(came) < c.proof.Load()`, `return true`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "scriptdelete", what: "A Redis script or transaction leaves the lease of an absent key.",
		edits: []edit{{`return e.deleted && !e.present && e.wasAbsent()`, `return false`}},
		nets:  []net{{"TestSimRedisCommandsWinOverALoad"}},
	},
	{
		name: "deletelease", what: "A delete removes a lasting lease.",
		edits: []edit{{`if !lease.lasting {`, `if true {`}},
		nets:  []net{{"TestSimTheLoadAfterADeleteBeginsWhenTheOldOneHasEnded"}},
	},
	{
		name: "storelease", what: "The store of a load leaves its lease.",
		edits: []edit{{`if r.Loaded {`, `if false {`}},
		nets:  []net{{"TestSimAStoredRowLeavesNoLeaseInAFullQuota"}},
	},
	{
		name: "convoy", what: "Processes take turns at a row that is never stored.",
		edits: []edit{{`isImpatient := m.Waited >= NoPatience`, `isImpatient := false`}},
		nets:  []net{{cacheRules}},
	},
	{
		name: "unshared", what: "No load shares its result with other processes.",
		edits: []edit{{`if c.token == 0 || !isChosen(c) ||`, `if true || !isChosen(c) ||`}},
		nets:  []net{{"TestSimProcessesShareOneLoadOfARowThatKeepsChanging"}},
	},
	{
		name: "unstored", what: "A load that stores nothing does not tell its watchers.",
		edits: []edit{{`if sharedResultOf(g, key).Token != token {`, `if false {`}},
		nets:  []net{{"TestSimNobodyWaitsForMoreThanTwoLoadsThatStoreNothing"}},
	},
	{
		name: "oldshared", what: "A caller takes the shared result of a load that was outdated when it came.",
		edits: []edit{{`m.since = lowestToken(m.since, c.seen.lease+1)`, `m.since = lowestToken(m.since, c.seen.lease)`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "clearmarks", what: "A follower's fresh read misses that Clear has outdated a lease.",
		edits: []edit{{`op.CodeSetClock, op.CodeOutdateLoads:`, `op.CodeSetClock:`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "batcherror", what: "A caller takes the error of a batch that has other keys.",
		edits: []edit{{`return !res.isSourceError || r.hasAllKeysOf(c.flight)`, `return true`}},
		nets:  []net{{cacheRules}},
	},
	{
		name: "nestedwait", what: "A loader waits for a load that waits for it.",
		edits: []edit{{`if leadsBack[source] {`, `if false {`}},
		nets:  []net{{cacheRules}},
	},
	{
		name: "clearloads", what: "Clear leaves the loads that are under way.",
		edits: []edit{{`g.records.Leases().Outdate(o.Covers)`, `_ = o`}},
		nets:  []net{{cacheModel}},
	},
	{
		name: "nearownwrite", what: "A near cache keeps the answer to a read that overlapped a write of its client.",
		edits: []edit{{`if s.ownWrites.Load() != ownWrites {`, `if false {`}},
		nets:  []net{{"TestAReadThatOverlapsAnOwnWriteIsNotKept"}},
	},
}
