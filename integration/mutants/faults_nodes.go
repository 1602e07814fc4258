package main

// nodeFaults break what one node does with its memory, disk and callers.
var nodeFaults = []fault{
	// Records in memory.
	{
		name: "forgetera", what: "A record loses the upper bits of its version when it moves in memory.",
		edits: []edit{{`c.setVersion(to, c.version(from))`, `c.setVersion(to, c.version(from)&(1<<versionBits-1))`}},
		nets:  []net{{"TestCacheIsItsModel"}},
	},
	{
		name: "walkorder", what: "After a split or a restore, each replica handles records in the order of its own memory.",
		edits: []edit{{`cmp.Or(cmp.Compare(t.cache.Rank(a), t.cache.Rank(b)), bytes.Compare(a, b))`, `cmp.Or(bytes.Compare(nil, nil))`}},
		nets:  []net{{"TestReplicasSweepTheSameRecordsAfterASplit"}, {"TestReplicasAgreeAfterARestore"}},
	},
	{
		name: "awakechild", what: "A full node loads the child of a split.",
		edits: []edit{{`if ch.Witness || loadsNoSeed(c, ch.Self) {`, `if ch.Witness || false && loadsNoSeed(c, ch.Self) {`}},
		nets:  []net{{"TestSimFullClusterGrowsThroughKills"}},
	},
	{
		name: "snapshotinrestore", what: "A snapshot drops the entries that have the records of a restore.",
		edits: []edit{{`HasForeign() && !logged`, `HasForeign() && (!logged || logged)`}, {`case logged && purpose != ForCopy:`, "case logged:\npurpose = ForCopy\ncase false:"}},
		nets:  []net{{"TestSimFullClusterRestoresThroughKills"}},
	},
	{
		name: "onequeue", what: "A read does not count where new records are evicted first.",
		edits: []edit{{`o.table.cache.Use(slot, key, o.table.partitions.LFU(key))`, `o.table.cache.Use(slot, key, false)`}},
		nets:  []net{{"TestWhatIsReadOnceDisplacesNothingElse"}, {"TestStateIsThatOfAPlainMap"}},
	},
	{
		name: "onlylimits", what: "A group does not hear of another policy of eviction.",
		edits: []edit{{`want.Packed() != have.Packed()`, `want.MaxBytes != have.MaxBytes`}},
		nets:  []net{{"TestSimWhatIsReadOnceDisplacesNothingElse"}},
	},
	{
		name: "forgetevicted", what: "A key that comes back soon after its eviction counts as new.",
		edits: []edit{{`return old.Stamp != 0 || trace.In(`, `return old.Stamp != 0 || false && trace.In(`}},
		nets:  []net{{"TestAKeyThatComesBackSoonStays"}},
	},
	{
		name: "forgetused", what: "A snapshot does not say which records were used again.",
		edits: []edit{{`flags |= flagUsed`, `flags |= 0`}},
		nets:  []net{{"TestWhatIsReadOnceDisplacesNothingElse"}},
	},
	{
		name: "loosecell", what: "The record whose key and value move in memory is not told.",
		edits: []edit{{`c.nodes.at(c.ownerOf(kind, from, c.cells.at(kind, cell))).moveTo(cell)`, `c.ownerOf(kind, from, c.cells.at(kind, cell))`}},
		nets:  []net{{"TestCacheIsItsModel"}},
	},

	// Time, order of use and eviction.
	{
		name: "localclock", what: "Group time follows the clock of a node that reads, so that it judges deadlines by its own clock from then on.",
		edits: []edit{{`v.now = max(s.records.Now(), r.Clock)`, `v.now = max(s.records.Now(), r.Clock); s.records.Clock().Set(v.now)`}},
		nets:  []net{order},
	},
	{
		name: "systemclock", what: "The clock of a node follows the steps of the system's clock.",
		edits: []edit{{`return uptime + c.course.Load().originAt(uptime)`, `return c.systemTime() + 0*uptime`}},
		nets:  []net{{"TestSimAStepOfMostClocksEndsNoLease"}},
	},
	{
		name: "wrongstamp", what: "A leader stamps entries by its own system clock.",
		edits: []edit{{`now := clock + scales.LogOffset`, `now := g.TimeSource.Reading().System.Milliseconds() + scales.LogOffset`}},
		nets:  []net{{"TestSimAWrongClockStampsNoEntry"}},
	},
	{
		name: "timegoesback", what: "Group time is that of the last entry, even if it is an earlier one.",
		edits: []edit{{`max(c.LogTime(), min(logTime, snapfile.MaxTime))`, `min(logTime, snapfile.MaxTime)`}},
		nets:  []net{{"TestSimTimeNeverGoesBackWhileClocksLeap"}, {"TestStateScenarios"}},
	},
	{
		name: "localtouch", what: "A read moves the record on its own replica instead of telling the leader.",
		edits: []edit{{`v.hint != nil && search.NoteRead()`, `v.hint != nil && search.NoteRead(); if hinted { v.records.Order().Touch(key) }`}},
		nets:  []net{order, {"TestTheFirstUseOfAKeyGivesAHint"}},
	},
	{
		name: "staletouch", what: "A touch moves a record that is not old any more, as that of a leader of before would.",
		edits: []edit{{`old := o.table.cache.Old(slot, key)`, `old := true`}},
		nets:  []net{{"TestStateIsThatOfAPlainMap", "TestStateWithoutSwitchesIsThatOfAPlainMap"}},
	},
	{
		name: "evictunmoved", what: "A record that was read keeps its place in the order of eviction.",
		edits: []edit{{`!t.flushes.hidesKey(key) && `, `false && `}},
		nets:  []net{{"TestStateIsThatOfAPlainMap"}},
	},
	{
		name: "evictcollection", what: "A hash, a list or the like is evicted as any record is.",
		edits: []edit{{`Deadline: own, Protected: true, Tree: true}`, `Deadline: own, Tree: true}`}},
		nets:  []net{{"TestCollectionsAreNeverEvicted"}},
	},
	{
		name: "evictprotected", what: "Protected records are in the list of what may be evicted.",
		edits: []edit{{`if !p.ruled {`, `if protected = false; !p.ruled {`}},
		nets:  []net{{"TestSimProtectedRecordsAreNeverEvicted"}, {"TestStateScenarios"}},
	},
	{
		name: "lockwithoutroom", what: "SETNX creates a lock that EXPIRE can't protect, since locks have used up their share.",
		edits: []edit{{`found || len(value) > MaxLockToken {`, `found || len(value) > 0 {`}},
		nets:  []net{{"TestNoFloodTakesALockFromARedisClient"}},
	},
	{
		name: "evictsticky", what: "What SETNX has created is evicted as any record is.",
		edits: []edit{{`of.sticky.bytes <= of.plain.bytes+of.used.bytes:`, `c.stampOf(other) < c.stampOf(sticky):`}},
		nets:  []net{{"TestStickyRecordsAreEvictedAfterOthers"}},
	},
	{
		name: "evictprepared", what: "A collection is evicted while a transaction has prepared changes of its pages.",
		edits: []edit{{`case found && s.pinned(&r):`, `case false:`}},
		nets:  []net{{"TestALockedCollectionIsNotEvicted"}},
	},
	{
		name: "pageless", what: "The pages of a collection stay in the count of its rule.",
		edits: []edit{{`grown += sign * sum.bytes`, `grown += max(sign, 0) * sum.bytes`}},
		nets:  []net{{"TestEvictionsFollowPoliciesAndRules"}},
	},
	{
		name: "noquota", what: "A prefix over its quota evicts the keys of others.",
		edits: []edit{{`if grown <= 0 || `, `if grown <= 0 || i >= 0 || `}},
		nets:  []net{{"TestAPrefixOverItsQuotaTakesNothingFromOthers"}},
	},

	// What is kept on disk.
	{
		name: "keepdifferent", what: "A replica stays in service although its state differs from that of the others.",
		edits: []edit{{`} else if outvoted(mine, leads, others) {`, `} else if false {`}},
		nets:  []net{{"TestSimReplicaThatDiffersTakesItselfOut"}},
	},
	{
		name: "leaderbreakstie", what: "The leader decides which of two states is wrong, although the group has a cold replica.",
		edits: []edit{{`if len(placed.Cold) > 0 && len(others) == 1 &&`, `if false && len(others) == 1 &&`}},
		nets:  []net{{"TestSimAReplayFindsTheWrongOfTwoStates"}},
	},
	{
		name: "snapshotofdispute", what: "A replica takes a snapshot although its state differs from the other one's.",
		edits: []edit{{`			return errStatesDiffer`, `			return nil`}},
		nets:  []net{{"TestSimAReplayFindsTheWrongOfTwoStates"}},
	},
	{
		name: "wakeskips", what: "A waking replica misses an entry behind its snapshot.",
		edits: []edit{{`c.applyOwnLog(applied+1, skipped)`, `c.applyOwnLog(applied+2, skipped)`}},
		nets:  []net{{"TestSimMemoryCopiesChangeWhileClientsWrite"}},
	},
	{
		name: "skipchecksum", what: "A snapshot is restored though its checksums do not match.",
		edits: []edit{
			{`if t.Checksum != whole {`, `if false {`},
			{`return r.header.Verify(r.count, t.Digest)`, `return nil`},
			{`extendCRC(0, payload) != want {`, `extendCRC(0, payload) != want && false {`},
		},
		nets: []net{{"TestRestoreRefusesDamage"}},
	},
	{
		name: "skiplogchecksum", what: "A log entry is read though its checksum does not match.",
		edits: []edit{{`n != len(b) || binary.LittleEndian.Uint32(b) != checksum(segment, off, b[4:]) {`, `n != len(b) {`}},
		nets:  []net{{"TestDamagedByteIsNeverReturned"}},
	},
	{
		name: "unsyncedsegment", what: "A segment of the log follows another one that is not on disk.",
		edits: []edit{{`if last := w.log.chain.last(); last != nil && last.lax {`, `if last := w.log.chain.last(); last != nil && last.lax && false {`}},
		nets:  []net{{"TestPowerCutsLeaveABeginning"}},
	},
	{
		name: "forgetfulvoter", what: "A replica that may lack acknowledged writes votes on.",
		edits: []edit{{`if err == nil && lost {`, `if err == nil && lost && false {`}},
		nets:  []net{{"TestOutdatedReplicasGoIntoQuarantine"}},
	},
	{
		name: "skipsync", what: "The shared log does not sync what it writes.",
		edits: []edit{{`func (f osFile) sync() error {`, `func (f osFile) sync() error { return nil`}},
		nets:  []net{{"TestWhatIsWrittenIsOnDisk"}, {"TestWhatIsAcknowledgedOutlivesThePower"}},
	},
	{
		name: "skipdirsync", what: "The shared log does not sync the names of its files.",
		edits: []edit{{`func (d directory) sync() error {`, `func (d directory) sync() error { return nil`}},
		nets:  []net{{"TestWhatIsAcknowledgedOutlivesThePower"}},
	},
	{
		name: "writebehindfailure", what: "The shared log writes on behind a flush that failed.",
		edits: []edit{{"w.active = nil\n\t\treturn 0, err", "seg.end = off + size\n\t\treturn 0, err"}},
		nets:  []net{{"TestScriptSurvivesEveryFault"}},
	},
	{
		name: "keepslowleader", what: "A leader on a slow disk stays, and its clients wait for that disk.",
		edits: []edit{{`w.ports.finding.current(), w.disk.fitness(), `, `w.ports.finding.current(), `}},
		nets:  []net{{"TestSimLeaderOnASlowDiskHandsOver"}},
	},
	{
		name: "keeplossyleader", what: "A leader with bad links stays.",
		edits: []edit{{`, w.links.finding.current()} {`, `} {`}},
		nets:  []net{{"TestSimAHalfBrokenLeaderHandsOver"}},
	},
	{
		name: "stopbesidecut", what: "A node may stop although the other two do not reach each other.",
		edits: []edit{{`current = d.connected(current)`, ``}},
		nets:  []net{{"TestSimANodeThatMayStopLeavesAMajorityWhateverIsCut"}},
	},
	{
		name: "settletoosoon", what: "A drain counts as over before the last replica has moved.",
		edits: []edit{
			{`if n.State != placement.Member && (has(m, n.ID)`, `if false && (has(m, n.ID)`},
			{`return !changing &&`, `return true || !changing &&`},
		},
		nets: []net{{"TestSettledMeansThatNothingMovesSoon"}, {"TestSimSettledMeansThatANodeCanBeRemoved"}},
	},

	// Who is believed, and what others may cost.
	{
		name: "votebyerror", what: "A node without the replica that is asked for its pre-vote answers in words that Raft takes for a vote.",
		edits: []edit{{`fmt.Errorf("no replica %q here", target)`, `fmt.Errorf("unexpected command for %q", target)`}},
		nets:  []net{{"TestUnknownReplicaIsAnErrorThatIsNoVote"}},
	},
	{
		name: "wipedmember", what: "A wiped node votes under its old identity.",
		edits: []edit{
			{`wasListed && remembered == asker.Incarnation`, `remembered != ""`},
			{`{ return g.AskerRan }`, `{ return false }`},
			{`a.Greeting.Members[f.Flags.Node] == f.Disk.Incarnation`, `a.Greeting.Members != nil`},
			{`case members[id.Node] != id.Incarnation:`, `case false:`},
			{`if known != incarnation {`, `if known == "?" {`},
		},
		nets: []net{{"TestSimWipedNodeDoesNotVote"}},
	},
	{
		name: "oldcopy", what: "A replica votes with an old copy of its disk, although others have seen it with more.",
		edits: []edit{{`if loss == nil && progress.Replica == string(r.id) {`, `if false {`}},
		nets:  []net{{"TestSimOldCopyComesBackAsANewReplica"}},
	},
	{
		name: "overwritecommits", what: "A leader overwrites entries that a follower knows to be committed.",
		edits: []edit{{`if g.onConflict == nil || !g.contradictedBy(from, message) {`, `if true {`}},
		nets:  []net{{"TestSimLostWritesAreKept"}},
	},
	{
		name: "believepeers", what: "Raft gets messages of other nodes that no replica sends.",
		edits: []edit{{`err := a.judge(from, message)`, `var err error`}},
		nets:  []net{{"TestAdmission"}, {"TestSimForgedMessagesBreakNoNode"}},
	},
	{
		name: "tellstrangers", what: "A node tells strangers its cluster's id and its incarnation, by which they can pose as a member.",
		edits: []edit{{`answer := introduction{identity: Identity{Node: self.Node},`, `answer := introduction{identity: self,`}},
		nets:  []net{{"TestStrangersAreToldNoIDs"}},
	},
	{
		name: "endnobody", what: "Clients hold more memory than the node has for them, and no connection ends.",
		edits: []edit{{`wasOpen := a.ended.CompareAndSwap(false, true)`, `wasOpen := false`}},
		nets:  []net{{"TestUnreservedMemoryEndsOnlyItsLargestHolder"}, {"TestOnlyAStalledClientIsClosedAndOnlyForAWaiter"}},
	},
	{
		name: "noheadroom", what: "Waiting requests may hold all memory, so that none of them can finish.",
		edits: []edit{{`l.growing+n-largest <= forRequests/2`, `l.growing+n-largest <= forRequests`}},
		nets:  []net{{"TestGrowingRequestsAllFinishWithinTheMemory"}},
	},

	// The dashboard.
	{
		name: "otherpeoplesrights", what: "Whoever sees the dashboard may pause queues, and remove jobs.",
		edits: []edit{{`direct.Within(d.cfg.Cluster, new(caller.Seen), access.In(ctx))`, `direct.Within(d.cfg.Cluster, new(caller.Seen), access.System)`}},
		nets:  []net{{"TestPeopleActWithTheirOwnRights"}},
	},
	{
		name: "forgedacts", what: "Another site can let the browser of an administrator remove jobs.",
		edits: []edit{{`if r.Header.Get("Ringraft-Dashboard") == "" {`, `if false {`}},
		nets:  []net{{"TestPeopleActWithTheirOwnRights"}},
	},
	{
		name: "endlesssession", what: "Somebody stays signed in at the dashboard with a revoked password.",
		edits: []edit{{`case !account.takes(p.secret):`, `case false:`}},
		nets:  []net{{"TestEachEndOfAccessHasItsReasonAndEndsLongRequests"}},
	},
}
