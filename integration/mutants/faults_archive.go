package main

// archiveFaults make an archive lose times, or restore wrong states.
var archiveFaults = []fault{
	{
		name: "flushpoints", what: "Periodic restore points wait behind those of any number of flushes.",
		edits: []edit{{"return waiting < maxFlushPoints", "return waiting >= 0"}},
		nets:  []net{{"TestSimFlushesInALoopDoNotDelayTheArchive"}},
	},
	{
		name: "tornpoint", what: "A restore point marks the groups without a pause.",
		edits: []edit{{"if err == nil && len(groups) > 1 {", "if false {"}},
		nets:  []net{{"TestSimArchivedStatesAreInstants"}},
	},
	{
		name: "noretention", what: "A snapshot drops entries that the archive lacks.",
		edits: []edit{{"r.logs.retention.most = c.Retention", "r.logs.retention.most = nil"}},
		nets:  []net{{"TestSimArchiveCatchesUpAfterAnOutage"}},
	},
	{
		name: "overprune", what: "Pruning deletes the base of the oldest restore point.",
		edits: []edit{{"if b.Timeline != m.Timeline || b.Index > m.Index {", "if b.Timeline != m.Timeline {"}},
		nets:  []net{{"TestPruningBreaksNoOfferedTimeWhereverItEnds"}},
	},
}
