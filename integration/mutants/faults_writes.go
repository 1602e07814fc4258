package main

// writeFaults break the order of writes, and that each is done once and whole.
var writeFaults = []fault{
	// The order of writes, within one group.
	{
		name: "latewrite", what: "A write runs although its client has timed out and closed.",
		edits: []edit{{`if c.waitedBeforeClose(traffic) {`, `if false {`}},
		nets:  []net{{"TestNoLateWriteOnSlowMachines"}, {"TestAStalledNodeServesOnlyClientsThatClosedAtOnce"}},
	},
	{
		name: "deposedforwards", what: "A deposed master forwards the writes that it has accepted.",
		edits: []edit{{`d.replaced.Store(new(time.Now()))`, `_ = led`}},
		nets:  []net{{"TestSimADeposedMasterForwardsNothing"}},
	},
	{
		name: "latecall", what: "A leader takes a forwarded write after its deadline.",
		edits: []edit{{`return 0, nil, lateError{}`, `_ = now`}},
		nets:  []net{{"TestSimAForwardedWriteDoesNotOutliveItsClient"}},
	},
	{
		name: "skipcondition", what: "Every condition holds.",
		edits: []edit{{`func (c Cond) Holds(v Reader, key []byte, rec Record, found bool) bool {`, `func (c Cond) Holds(v Reader, key []byte, rec Record, found bool) bool { return true`}},
		nets:  []net{order, {"TestConditions"}},
	},
	{
		name: "clampunasked", what: "A sum out of bounds is taken to the bound and called a success, so the last seat is sold twice.",
		edits: []edit{{`if !within && !o.Clamp {`, `if false && !within {`}},
		nets:  []net{order, {"TestAddWithinBounds"}},
	},
	{
		name: "reuseversion", what: "Each key counts its own versions, and from 1 again after a delete.",
		edits: []edit{{`version = t.nextVersion(old.Slot)`, `t.nextVersion(old.Slot); version = old.Version + 1`}},
		nets:  []net{order, {"TestStateScenarios"}},
	},
	{
		name: "partialtxn", what: "The parts of a transaction are done without a rehearsal, those before the one that fails too.",
		edits: []edit{{`if _, err := Rehearse(rehearsal, ops); err != nil {`, `if _, err := Rehearse(rehearsal, ops); err != nil && false {`}},
		nets:  []net{order, {"TestAllOrNothing"}},
	},
	{
		name: "ackatpropose", what: "A write is acknowledged when Raft is given it, before a quorum has it.",
		edits: []edit{{`first.commit, first.lapsed = t, !first.late.Reset(consensus.WriteTimeout)`, `first.commit, first.lapsed = t, !first.late.Reset(consensus.WriteTimeout); first.reply(func(int) op.Result { return op.Result{} })`}},
		nets:  []net{order, {"TestAnEntryWithoutAnswerIsUnknownAndAnsweredOnce"}},
	},
	{
		name: "applybeforedisk", what: "A leader applies, and so acknowledges, an entry that one other replica has on disk and it does not.",
		edits: []edit{{`func (l *aheadLogs) onDisk(index uint64) bool {`, `func (l *aheadLogs) onDisk(index uint64) bool { return true`}},
		nets:  []net{agreement, {"TestEntryOnTwoDisksOfThreeIsAcknowledgedNotBefore"}},
	},
	{
		name: "tellbeforedisk", what: "A leader lets followers apply such an entry.",
		edits: []edit{{`request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.logs.durable())`, ``}, tellUnapplied},
		nets:  []net{agreement, {"TestEntryOnTwoDisksOfThreeIsAcknowledgedNotBefore"}},
	},
	{
		name: "lostisrefused", what: "An entry whose leader lost its office while it was under way counts as one that was never taken.",
		edits: []edit{{`func Refused(err error) bool {`, `func Refused(err error) bool { if errors.Is(err, ErrLeadershipLost) { return true }`}},
		nets:  []net{order, {"TestOutcomesOfRaftErrors"}},
	},

	// Operations on many keys.
	{
		name: "halfbatch", what: "A batch stores the records that fit, and is refused for the others.",
		edits: []edit{{`results, err := ApplyAll(s, writes, false)
	if err != nil {
		return Fail(err)
	}
	items := make([]Item, len(o.Pairs))`, `results := RunTogether(s, writes, false)
	for _, res := range results {
		if res.Err != nil {
			return res
		}
	}
	items := make([]Item, len(o.Pairs))`}},
		nets: []net{{"TestStateIsThatOfAPlainMap"}, {"TestStateScenarios"}},
	},
	{
		name: "onebatch", what: "The client sends all keys of a group in one operation.",
		edits: []edit{{`if n == op.MaxKeys || n > 0 && size > op.MaxPayload {`, `if false {`}},
		nets:  []net{{"TestManyKeysAreSplit"}},
	},
	{
		name: "ignoretag", what: "The slot of a key does not follow its hash tag.",
		edits: []edit{{`xxhash.Sum64(hashTag(key))`, `xxhash.Sum64(key)`}},
		nets:  []net{{"TestHashTags"}},
	},

	// Exactly once.
	{
		name: "executetwice", what: "A repeat is executed, though its first answer is kept.",
		edits: []edit{{`x.Answer(c.Sequence); answer != nil {`, `x.Answer(c.Sequence); answer != nil && false {`}},
		nets:  []net{order, {"TestEveryCallCountsOnce"}, {"TestSimAdditionsCountOnceOnABrokenPath"}},
	},
	{
		name: "forgetsessions", what: "A restored snapshot has no sessions.",
		edits: []edit{{`r.state.Sessions().Add(x)`, `_ = x`}},
		nets:  []net{order, {"TestRepeatsGetTheFirstAnswer"}},
	},
	{
		name: "newsequence", what: "The client repeats a write under another number.",
		edits: []edit{{`a.sent = a.now`, `a.sent = a.now
	if a.number.session != nil && a.made > 1 {
		other, _ := a.number.session.next()
		a.req.Sequence = other.sequence
	}`}},
		nets: []net{{"TestEveryCallCountsOnce", "TestRepeatsCarryTheSameNumbers"}},
	},

	// Transactions.
	{
		name: "ignorelocks", what: "A write does not see that a transaction has locked its key.",
		edits: []edit{{`func (p *prefixLockOps) lockedKeyOf(o op.Op) []byte {`, `func (p *prefixLockOps) lockedKeyOf(o op.Op) []byte { return nil`}},
		nets:  []net{order, {"TestPreparedKeysAreLocked"}},
	},
	{
		name: "halfvisible", what: "A linearizable read does not wait for a transaction that is prepared.",
		edits: []edit{{`func (f *Reads) hidesKey(key []byte, awaited Awaited) bool {`, `func (f *Reads) hidesKey(key []byte, awaited Awaited) bool { return false;`}},
		nets:  []net{{"TestSimTransfersKeepTheTotal"}, {"TestPreparedKeysAreLocked"}},
	},
	{
		name: "finishundecided", what: "The participants are told to commit before the home group has decided.",
		edits: []edit{{`res = t.decide(ctx)`, `t.finish(ctx, true); res = t.decide(ctx)`}},
		nets:  []net{order},
	},
	{
		name: "lateprepare", what: "A group forgets its part of a transaction, though a request to prepare it can still arrive.",
		edits: []edit{{`Forget: !p.doubted`, `Forget: true`}},
		nets:  []net{{"TestSimLateRequestsLockNothing"}},
	},
	{
		name: "lockedisfinal", what: "A transaction over several groups fails if it meets another one.",
		edits: []edit{{`if !res.Err.Is(op.ErrLocked) || t.home.doubted {`, `if true {`}},
		nets:  []net{{"TestTransactionsOverGroupsWaitForEachOther"}},
	},
	{
		name: "splitdecisions", what: "A group that was divided tells the participants of the other group's transactions for ever.",
		edits: []edit{{`moved := owned.Open == 0 && owned.Gone.Has(r.Attempt.Home)`, `moved := false && owned.Gone.Has(r.Attempt.Home)`}},
		nets:  []net{{"TestADividedGroupEndsWhatTheOtherCarriesOut"}},
	},
	{
		name: "endedforgotten", what: "A home group forgets the outcome of a transaction when that has ended everywhere.",
		edits: []edit{{`outcome, ended := t.Outcome(id)`, `outcome, ended := op.Undecided, false`}},
		nets:  []net{{"TestTransactionsInAnyOrder", "TestEndedTransactionsAreRememberedAsLongAsClientsAsk"}},
	},
	{
		name: "lostbundle", what: "A write whose bundle got no answer counts as refused.",
		edits: []edit{{`a.note(nil, broken)`, ``}},
		nets:  []net{{"TestOutcomesOfForwardedRequests"}},
	},
	{
		name: "latecommit", what: "The home group commits an attempt after its deadline.",
		edits: []edit{
			{`case now > o.Attempt.Deadline:`, `case false:`},
			{`if err := o.Attempt.Timely(now); err != nil {`, `if err := o.Attempt.Timely(now); err != nil && false {`},
		},
		nets: []net{{"TestStateScenarios"}},
	},
	{
		name: "keepwatch", what: "A key that was watched while it was absent is created, and the watch does not notice.",
		edits: []edit{{`, follower: &follower{beforeCreate: endWatch}`, ``}},
		nets:  []net{{"TestAWatchEndsWhenSomethingIsCreated"}, {"TestAWatchedKeyThatWasAbsentHasToBeSoAllTheTime"}},
	},
}
