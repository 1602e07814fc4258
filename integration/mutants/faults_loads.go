package main

const cacheModel = "TestSimNoCallerGetsARowThatWasInvalidatedBeforeItCame"

// loadFaults let a cache store or serve a row that was invalidated.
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
		name: "nearownwrite", what: "A near cache keeps the answer to a read that overlapped a write of its client.",
		edits: []edit{{`if s.ownWrites.Load() != ownWrites {`, `if false {`}},
		nets:  []net{{"TestAReadThatOverlapsAnOwnWriteIsNotKept"}},
	},
}
