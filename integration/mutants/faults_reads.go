package main

// tellUnapplied lets followers apply an entry before their leader does.
var tellUnapplied = edit{`request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.commitLimit())`, ``}

// readFaults break reads, also those of values that clients keep.
var readFaults = []fault{
	// Reads.
	{
		name: "skipround", what: "A leader answers linearizable reads without asking a majority.",
		edits: []edit{{`func (r *instance) majority(ctx context.Context, voters []raft.Server, ask func(ctx context.Context, node string) bool) error {`, `func (r *instance) majority(ctx context.Context, voters []raft.Server, ask func(ctx context.Context, node string) bool) error { return nil`}},
		nets: []net{order, {
			"TestSimLeaderCutOffAnswersNoLinearizableRead", "TestSimLeaderCutOffAnswersOnlyWhatItCanProve",
			"TestSimLeaderTellsTheLatestOnlyWithAMajority",
		}},
	},
	{
		name: "otherterm", what: "A leader takes a follower's question for a confirmation, though the follower is in another term.",
		edits: []edit{{`if term == ready && l.majorityWith(node) {`, `if l.majorityWith(node) {`}},
		nets:  []net{{"TestSimLeaderTellsTheLatestOnlyWithAMajority"}},
	},
	{
		name: "oldfollower", what: "A leader tells each follower that its state is the latest, so that it answers linearizable reads.",
		edits: []edit{{`latest := op.Result{Index: index, Number: rd.Clock()}`, `index = q.applied; latest := op.Result{Index: index, Number: rd.Clock()}`}},
		nets:  []net{order, {"TestEveryNodeShowsWhatWasAcknowledged"}},
	},
	{
		name: "releaseearly", what: "A leader does not wait for replicas that have leases.",
		edits: []edit{{`func (h *holders) await(index uint64) bool {`, `func (h *holders) await(index uint64) bool { return true`}},
		nets:  []net{freshReads},
	},
	{
		name: "tellearly", what: "Followers hear of a commit before all replicas with leases have the entry.",
		edits: []edit{{`request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.holders.released())`, ``}, tellUnapplied},
		nets:  []net{{"TestNobodyShowsAnEntryThatAHolderLacks"}},
	},
	{
		name: "tellunapplied", what: "Followers show an entry that their leader has not applied.",
		edits: []edit{tellUnapplied},
		nets:  []net{{"TestNoFollowerShowsMoreThanItsLeader"}},
	},
	{
		name: "tornbatch", what: "An MGET in a read batch shows its keys as of different times.",
		edits: []edit{{`return s.First <= min(s.Last, index)`, `return true`}},
		nets:  []net{{"TestCommandsShowInstantsOfTheirBatchInTheirOrder"}, {"TestSimBatchedReadsKeepTheOrderOfWrites"}},
	},
	{
		name: "overtakenread", what: "A read of a batch is answered although an earlier read of its key must run again.",
		edits: []edit{{`if outcome == readbatch.Answered && !stopped {`, `if outcome == readbatch.Answered {`}},
		nets:  []net{{"TestSimBatchedReadsKeepTheOrderOfWrites"}},
	},
	{
		name: "nomarks", what: "Replicas do not note which keys the received entries change.",
		edits: []edit{{`	if mark.Load() < index {`, `	if false {`}},
		nets:  []net{freshReads},
	},
	{
		name: "halfreceived", what: "A replica does not look at the marks, although its state lacks entries that it has received.",
		edits: []edit{{`	if s.latest {`, `	if true {`}},
		nets:  []net{freshReads},
	},
	{
		name: "unfinished", what: "A read between Decide and Finish shows the state before an acknowledged transaction.",
		edits: []edit{{`	case part == nil:`, `	case part == nil, part.Quiet:`}},
		nets:  []net{{"TestSimNoReadFallsBetweenDecideAndFinish"}},
	},
	{
		name: "unfinishedsession", what: "A session read between Decide and Finish misses the connection's own transaction.",
		edits: []edit{{`	case awaited == MaybeAcknowledged:`, `	case awaited == MaybeAcknowledged: return false`}},
		nets:  []net{{"TestSimNoReadFallsBetweenDecideAndFinish"}},
	},
	{
		name: "leaseforever", what: "A lease never ends.",
		edits: []edit{{`return lease.index, age <= leaseTime`, `return lease.index, !lease.at.IsZero()`}},
		nets:  []net{freshReads, order},
	},
	{
		name: "forgetholders", what: "A new leader does not wait for leases of older leaders.",
		edits: []edit{{`h.term, h.older, h.free = term, time.Now().Add(leaseWait), ""`, `h.term, h.older, h.free = term, time.Time{}, ""`}},
		nets:  []net{freshReads},
	},
	{
		name: "marklate", what: "A replica notes which keys an entry changes some time after it has the entry.",
		edits: []edit{{`			l.received(e.Index, e.Data)`, `			time.AfterFunc(20*time.Millisecond, func() { l.received(e.Index, e.Data) })`}},
		nets:  []net{freshReads},
	},
	{
		name: "oldclock", what: "A lease is judged by a time from before the read began.",
		edits: []edit{{`r.freshness.leasedIndex(time.Now(), must)`, `r.freshness.leasedIndex(time.Now().Truncate(time.Second), must)`}},
		nets:  []net{freshReads},
	},
	{
		name: "slowclock", what: "The clock of a reader is 20 % slow.",
		edits: []edit{{`age := lease.age(now)`, `age := lease.age(now) * 4 / 5`}},
		nets:  []net{freshReads},
	},
	{
		name: "leaseatstart", what: "A replica has a lease before it has applied its old log.",
		edits: []edit{{"if !r.CaughtUp() {\n\t\treturn 0, false", "if false {\n\t\treturn 0, false"}},
		nets:  []net{{"TestNoLeaseBeforeTheOldLogIsApplied"}},
	},
	{
		name: "keepproofs", what: "A lease that was returned comes back with a late answer.",
		edits: []edit{{`if p.drops == s.drops && p.at`, `if p.at`}},
		nets:  []net{{"TestALeaseThatWasReturnedStaysAway"}},
	},
	{
		name: "notefirst", what: "A leader notes which index a lease demands, and later begins to wait for the holder.",
		edits: []edit{
			{`if ready == 0 || !l.holders.grant(`, `noted := l.committedOnDisk()
	time.Sleep(5 * time.Millisecond)
	if ready == 0 || !l.holders.grant(`},
			{"l.leadership.readyTerm() != ready {\n\t\treturn 0\n\t}\n\treturn index", "l.leadership.readyTerm() != ready {\n\t\treturn 0\n\t}\n\treturn min(index, noted)"},
		},
		nets: []net{{"TestALeaseShowsAllThatDidNotWaitForIt"}},
	},
	{
		name: "releaselate", what: "A lease does not demand an entry that is being released, and whose leader has looked at the holders before.",
		edits: []edit{{`return l.committedOnDisk(), nil`, `return min(l.committedOnDisk(), l.machine.Applied()), nil`}},
		nets:  []net{{"TestALeaseShowsAllThatDidNotWaitForIt"}},
	},
	{
		name: "confirmlate", what: "A voter looks at its term, pauses, and then notes that it confirms the leader.",
		edits: []edit{{"l.confirmations.noteOwn(term, leader, quiet)\n\treturn", "defer l.confirmations.noteOwn(term, leader, quiet)\n\tdefer time.Sleep(10 * time.Second)\n\treturn"}},
		nets:  []net{{"TestAVoterNamesAllThatItHasConfirmed"}},
	},
	{
		name: "seriesovertakes", what: "A write overtakes an earlier read of its key in a pipeline.",
		edits: []edit{{`x.marksOf(u)&inCommit != 0`, `false`}},
		nets:  []net{{"TestPipelinesAnswerAsOneByOne"}, {"TestABatchHasOneCommit"}},
	},
	{
		name: "idlerepeat", what: "A repeated write is answered from the state, though the first try may have made it.",
		edits: []edit{{`	case a.doubtful:
		a.req.Level = op.Local`, `	case a.doubtful:
		a.req.Level = op.Fresh`}},
		nets: []net{{"TestARepeatedDeleteHasTheFirstAnswer"}},
	},
	{
		name: "staleproof", what: "A bounded read is answered by a proof of any age.",
		edits: []edit{{`p.age(r.asked) <= r.within`, `p.age(r.asked) >= 0`}},
		nets:  []net{order, {"TestAProofServesReadsUntilItIsTooOldForThem"}},
	},
	{
		name: "sessionatonce", what: "A session's read does not wait for the index it must show.",
		edits: []edit{{`return r.group.FSM.Applied() >= bound`, `return true`}},
		nets:  []net{order, {"TestSimSessionReadsGoToTheLeaderAtOnce"}},
	},

	// Hot keys.
	{
		name: "hotinturn", what: "Samples of requests have equal distances, so that one of many keys in turn seems to be hot.",
		edits: []edit{{`1 + rand.IntN(2*s.to.every-1)`, `s.to.every`}},
		nets:  []net{{"TestKeysInTurnAreNotHot"}},
	},
	{
		name: "oncehot", what: "Reads of a key are spread for ever.",
		edits: []edit{{`		k.spread.Store(nil)`, `		return`}},
		nets:  []net{{"TestReadsAreSpreadWhileAKeyIsHot"}},
	},
	{
		name: "unnamedwrites", what: "The first subscriber of keyspace events does not wait for the writes that have no names.",
		edits: []edit{{`return l.writes.Load() == 0`, `return true`}},
		nets:  []net{{"TestNoWriteLacksItsEventsWhileSomebodyListens"}},
	},
	{
		name: "keptlease", what: "Nodes leave out keyspace events, although a client has subscribed.",
		edits: []edit{{`l.revokeAll(ctx, granted.until)`, ``}},
		nets:  []net{{"TestSimTheFirstSubscriberHearsTheRightNames"}},
	},
	{
		name: "nospread", what: "Clients do not spread their reads of a hot key.",
		edits: []edit{{`a.walk.named = c.newest().anyNode()`, `a.walk.named = nil`}},
		nets:  []net{{"TestReadsOfAPinnedKeyGoToAllNodes"}},
	},
	{
		name: "otherkeysanswer", what: "Reads of different keys that wait together have one answer.",
		edits: []edit{{`request = w.req.AppendTo(request)`, ``}},
		nets:  []net{{"TestReadsOfAKeyShareAnAnswer"}},
	},

	// Values that clients keep.
	{
		name: "earlyinvalidation", what: "A client hears of a change before it has the old value, and keeps that for ever.",
		edits: []edit{{`case !x.listening.coversLocked(t, groups.GroupOf(slot), s):`, `case groups == nil:`}},
		nets:  []net{{"TestAChangeThatOvertakesTheAnswerIsToldBehindIt"}},
	},
	{
		name: "keptfields", what: "A client keeps fields of a hash that end, and nobody tells of their end.",
		edits: []edit{{`if res.TTL > 0 { // a field expires then, and no event says so`, `if false {`}},
		nets:  []net{{"TestFieldsThatEndAreNotKept"}},
	},

	{
		name: "strangecursor", what: "While a group is divided, a follower takes the cursor of the new group for that of the old one, and hears nothing more.",
		edits: []edit{{`if res := c.Do(ctx, o, opts); res.Err != nil || c.Map().GroupOf(slot) == group {`, `if res := c.Do(ctx, o, opts); true {`}},
		nets:  []net{{"TestSimKeptValuesAreAsYoungAsStated"}},
	},
	{
		name: "endlessproof", what: "A process that is cut off goes on using the values that it keeps.",
		edits: []edit{{`return monotonic < t.monotonic.Load() && wall < t.wall.Load()`, `return t.wall.Load() != 0`}},
		nets:  []net{{"TestKeptValuesAreUsedUntilTheirTime"}},
	},
}
