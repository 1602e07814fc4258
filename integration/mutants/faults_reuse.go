package main

// reuseFaults keep memory after its owner has taken it back. Without the build tag, they need a rare order of goroutines.
var reuseFaults = []fault{
	{
		name: "latecopy", what: "A read releases its workspace before it copies the value.",
		edits: []edit{
			{`memory.OwnAll(&res)`, `v.workspace.Release(); memory.OwnAll(&res)`},
		},
		nets: []net{{"TestConcurrentReadsKeepTheirOwnNumbers"}, {"TestRedisReadsOfConcurrentConnections"}},
		tags: "poison",
	},
	{
		name: "keptcell", what: "The executor keeps a value of the cache after it has released the read lock.",
		edits: []edit{{`s.found.Value = bytes.Clone(s.found.Value)`, `_ = bytes.Clone(s.found.Value)`}},
		nets:  []net{{"TestPipelinesOverSharedKeysRunAsInRedis"}},
		tags:  "poison",
	},
	{
		name: "keptframe", what: "The Go client returns a value that lies in the read buffer of its connection.",
		edits: []edit{{`res.Value = append([]byte(nil), res.Value...)`, ``}},
		nets:  []net{{"TestNoUpdateIsLost"}},
		tags:  "poison",
	},
}
