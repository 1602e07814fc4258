package main

// everyStart is the table of all files, peers and flags at a node's start.
var everyStart = net{"TestEveryStart"}

var startFaults = []fault{
	{
		name: "oldflag", what: "A restart brings back a password that the cluster has replaced.",
		edits: []edit{{"return v.ByLogin || v.Number > since", "return false"}},
		nets:  []net{{"TestAnOldFlagUndoesNoChange"}},
	},
	{
		name: "oldusers", what: "A restarted node checks logins against its saved users at once.",
		edits: []edit{{"const loginPatience = 10 * time.Second", "const loginPatience = 0 * time.Second"}},
		nets:  []net{{"TestASavedMapLetsNobodyInWhileThePeersAreLate"}},
	},
	{
		name: "silentjoin", what: "An emptied founder takes silent nodes in --join for no cluster.",
		edits: []edit{{"\tcase silent != \"\":\n", "\tcase false:\n"}},
		nets:  []net{everyStart, {"TestSimEmptiedFirstNodeWaitsForSilentNodes"}},
	},
	{
		name: "onlyidentity", what: "A node that has kept only its identity votes.",
		edits: []edit{{"\tdamage := f.damage()\n", "\tif f.Disk.Cluster != \"\" && f.Disk.Map.Epoch == 0 && !f.Disk.HasMeta && !f.Disk.DataRan {\n\t\treturn Decision{Action: Resume}\n\t}\n\tdamage := f.damage()\n"}},
		nets:  []net{everyStart, {"TestSimNodeThatLostFilesMakesNoMajority"}},
	},
	{
		name: "oldaddress", what: "Nodes dial only the addresses in their map.",
		edits: []edit{{"proven, found := b.byNode[node]; found {", "proven, found := b.byNode[node]; found && m.Epoch == 0 {"}},
		nets:  []net{everyStart, {"TestSimMovedNodesFindEachOther"}},
	},
	{
		name: "lostfolder", what: "A first replica without a folder starts empty.",
		edits: []edit{{"return mg.Store.MarkBorn(group, generation)", "return nil"}},
		nets:  []net{{"TestSimNodeThatLostFilesMakesNoMajority"}},
	},
	{
		name: "twins", what: "A node talks to two processes of one member.",
		edits: []edit{{"alive || slices.Contains(p.retired, remote.process)", "alive && false"}},
		nets:  []net{{"TestSimCopyOfARunningNodeNeverVotes"}, {"TestSimOriginalYieldsToTheCopyThatReplacedIt"}},
	},
}
