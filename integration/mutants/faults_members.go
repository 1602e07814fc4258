package main

// memberFaults break clusters that change, and their backups.
var memberFaults = []fault{
	// Members.
	{
		name: "votebeforeexpel", what: "The new replica gets its vote before the dead one has lost its own.",
		edits: []edit{{"case drop == nil || alive:", "default:"}},
		nets:  []net{{"TestStepsKeepAMajority"}},
	},
	{
		name: "unknownholder", what: "A replica gets a lease while the next leader may not know that it is a member.",
		edits: []edit{{"|| l.leadership.changing.Load() > 0 {", "{"}},
		nets:  []net{{"TestNobodyGetsALeaseBeforeItIsAMemberForSure"}},
	},
	{
		name: "expelneeded", what: "A voter is removed although the others are no majority.",
		edits: []edit{{"if err := r.confirmedBy(asking, stay, r.leadership.readyTerm()); err != nil {", "if err := r.confirmedBy(asking, stay, r.leadership.readyTerm()); err != nil && false {"}},
		nets:  []net{{"TestAVoterStaysWhileTheOthersAreNoMajority"}},
	},
	{
		name: "twoononenode", what: "A node gets a replica while another one of the group is still a member there.",
		edits: []edit{{"if left && (drop == nil || add != nil && add.Node == m.Node) {", "if left && drop == nil {"}},
		nets:  []net{{"TestStepsKeepAMajority"}},
	},
	{
		name: "readervotes", what: "A reader gets a vote when it has caught up.",
		edits: []edit{{"case IsReader(g, *add): // its vote never comes", "case false:"}},
		nets:  []net{{"TestReadersNeverVote"}},
	},
	{
		name: "dropforeign", what: "A node that has joined follows maps from before, which may name its predecessor.",
		edits: []edit{{"if m.Epoch < mg.Store.Identity().Joined {", "if false {"}},
		nets:  []net{{"TestWhoeverHasJoinedIgnoresOlderMaps"}},
	},
	{
		name: "shortlog", what: "The log does not keep what the receiver of a snapshot needs.",
		edits: []edit{{"to = l.transfers.spare(to, last)", ""}},
		nets:  []net{{"TestTheLogKeepsWhatAReceiverNeeds"}},
	},

	{
		name: "nostragglers", what: "The log keeps nothing for a replica that is down.",
		edits: []edit{{"to = l.stragglers.spare(l, first, to, last)", ""}},
		nets:  []net{{"TestAFollowerThatWasAwayCatchesUpFromTheLog"}},
	},

	{
		name: "lateclaim", what: "A node claims the turn for a snapshot only after it has asked the others.",
		edits: []edit{
			{"turn.claims.Add(1)\n\tfor !mustBegin()", "defer turn.claims.Add(1)\n\tfor !mustBegin()"},
		},
		nets: []net{{"TestReplicasTakeTheirSnapshotsInTurn"}},
	},

	{
		name: "logfillsdisk", what: "A short disk makes no snapshot due.",
		edits: []edit{{" || c.snapshotFreesDisk():", ":"}},
		nets:  []net{{"TestTheLogIsCompactedWhileASnapshotFits"}},
	},

	{
		name: "oldmap", what: "A leader changes the voters by its own map, which may be old.",
		edits: []edit{{"if (s.do == stepVote || s.do == stepExpel) && !mc.confirms(ctx, placed) {", "if false {"}},
		nets:  []net{{"TestVotersChangeOnlyIfTheNewestMapSaysSo"}},
	},

	{
		name: "waitanyway", what: "A log that was long at the start waits for its snapshot as any other. A node that is restarted often never takes one.",
		edits: []edit{{"waited := time.Now().After(c.dueAt)", "waited := !c.dueAt.IsZero() && time.Now().After(c.dueAt)"}},
		nets:  []net{{"TestRestartsDoNotAddUp"}},
	},

	// Splits. TestSplitsHold plants more faults into a model.
	{
		name: "routeronly", what: "A group takes writes to slots that it has given away. Only the router looks who has them.",
		edits: []edit{{`case owned.Split != 0 && owned.Misses(s.SlotHash(), c.Op.(op.Write)) != nil:`, `case false:`}},
		nets:  []net{{"TestChildHasWhatItsParentHad"}},
	},
	{
		name: "publishundone", what: "The cluster map gives slots to a new group that may lack entries of its parent.",
		edits: []edit{{"ID: c.ID, Done: done, At:", "ID: c.ID, Done: true, At:"}},
		nets:  []net{{"TestSlotsStayIfTheChildDoesNotAnswer"}},
	},
	{
		name: "missedentry", what: "A new group does not notice that an entry of its parent is missing.",
		edits: []edit{{"case o.After > from:", "case false:"}},
		nets:  []net{{"TestChildHasWhatItsParentHad"}},
	},
	{
		name: "splitlocked", what: "A group is divided while a transaction over several groups has locked keys.",
		edits: []edit{{`o.Change <= owned.Split || g.txns.NumLocked() > 0 {`, `o.Change <= owned.Split {`}},
		nets:  []net{{"TestChildHasWhatItsParentHad"}},
	},
	{
		name: "sessiontwice", what: "A new group and its parent give the same ids to new sessions.",
		edits: []edit{{`g.sessions.SkipIDs(firstSession(g.sessions.Opened()>>resetShift, o.Child))`, ``}},
		nets:  []net{{"TestChildHasWhatItsParentHad"}},
	},
	{
		name: "endlesssplit", what: "A split that cannot go on stays for ever.",
		edits: []edit{{`return errors.New("some replicas of the new group have no state yet")`, "return nil"}},
		nets:  []net{{"TestASplitWithoutProgressIsGivenUp"}},
	},

	// Where replicas are.
	{
		name: "moveforless", what: "A replica moves for any gain, and soon back again.",
		edits: []edit{{`gain > each/2 {`, `gain > 0 {`}},
		nets:  []net{{"TestReplicasStayWhileSizesChangeALittle"}, {"TestRandomWalksOfThePlan"}},
	},
	{
		name: "overfill", what: "Nodes get replicas for which they have no memory.",
		edits: []edit{{`return n.memory <= 0 || n.bytes+g.bytes`, `return true || n.bytes+g.bytes`}, {`return p.space.fits(node, g.ID)`, `return true`}},
		nets:  []net{{"TestNodesLeaveOnlyIfOthersHaveRoom"}, {"TestRandomWalksOfThePlan"}, {"TestSimNodesStayIfOthersHaveNoRoom"}},
	},
	{
		name: "rushmoves", what: "New replicas get their data at full speed, and clients wait.",
		edits: []edit{{`if t.moves == nil || votes {`, `if true || votes {`}},
		nets:  []net{{"TestOnlyReplicasThatJoinGetTheirDataSlowly"}},
	},

	// Backups.
	{
		name: "halfsaved", what: "A backup lacks the prepared parts of transactions that were committed.",
		edits: []edit{{`if s.Group.FSM.Txns().Prepared(finish.Attempt) {`, `if false {`}},
		nets:  []net{{"TestSimBackupsHaveTransactionsWhole"}, {"TestSimABackupWaitsForNoOpenTransaction"}},
	},
	{
		name: "noinstant", what: "Groups go on taking writes while a backup captures one after the other.",
		edits: []edit{{"err := s.Group.Batcher.Hold(ctx)\n", "err := ctx.Err()\n"}},
		nets:  []net{{"TestSimBackupsHaveTransactionsWhole"}},
	},
	{
		name: "oldevents", what: "After a restore, new events get the ids of lost ones.",
		edits: []edit{{"case p.next <= floor:", "case p.next <= floor && false:"}},
		nets:  []net{{"TestNoIDIsGivenOutTwice"}},
	},
	{
		name: "serveduringrestore", what: "Groups go on serving while a restore ends, so clients see old records after new ones.",
		edits: []edit{{`o.Gone[i] = math.MaxUint64`, ``}},
		nets:  []net{{"TestSimRestoresAreOneInstant"}, {"TestRestoreIsSeenAtItsEnd"}},
	},
	{
		name: "oldversions", what: "After a restore, versions and tokens are given out again.",
		edits: []edit{{`next.RaiseEra(slot, groupop.EraBits)`, ``}, {`s.Raise(slot, floor)`, `_ = slot`}},
		nets:  []net{{"TestRestoreIsSeenAtItsEnd"}, {"TestABackupRestoresEverything"}},
	},
}
