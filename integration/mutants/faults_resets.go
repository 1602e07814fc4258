package main

// resetFaults reset a group that has its data, or let an old value come back.
var resetFaults = []fault{
	{
		name: "silentreset", what: "A silent replica counts as lost.",
		edits: []edit{{`return now[r].Lost && w.last[g.ID][r].Lost`, `return !now[r].Runs && !w.last[g.ID][r].Runs`}},
		nets:  []net{{"TestSimSilenceResetsNoGroup"}, {"TestSimPowerCutsLeaveTheLatestValueOrAMiss"}},
	},
	{
		name: "resetaborts", what: "A group takes a decision that a reset has taken for an abort.",
		edits: []edit{{`case o.Attempt.MayBeForgotten(s):`, `case false:`}},
		nets:  []net{{"TestSimAResetOfTheHomeGroupBringsNoOldValueBack"}},
	},
	{
		name: "resetstray", what: "The replica of an aborted move is not asked before a reset.",
		edits: []edit{{`slices.Concat(g.Replicas, g.Strays)`, `slices.Clone(g.Replicas)`}},
		nets:  []net{{"TestAGroupIsLostOnlyIfNoReplicaCanLead"}},
	},
	{
		name: "resettwice", what: "A node deletes the replica of a reset, although its saved map still has it.",
		edits: []edit{{`mf.hosting.CheckUnsaved(m); risk != nil`, `mf.hosting.CheckUnsaved(m); risk != nil && false`}},
		nets:  []net{{"TestSimANodeThatCannotSaveItsMapDeletesNoReplicaOfAReset"}},
	},
	{
		name: "sameterms", what: "A group that begins again has the terms of its old generation.",
		edits: []edit{{`term = max(term, firstTerm(s.Generation))`, ``}},
		nets:  []net{{"TestSimARecoveredReplicaConfirmsNoOldLeader"}},
	},
}
