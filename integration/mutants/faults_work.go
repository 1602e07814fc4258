package main

// workFaults break what is on its way to somebody: jobs, events, elements and steps of sagas.
var workFaults = []fault{
	// Outboxes.
	{
		name: "skipevent", what: "A group's cursor moves when a consumer takes events, before they are handled.",
		edits: []edit{{`next.token = s.LastVersion(p.OnSlot) + 1 // that of this change`, `next.token = s.LastVersion(p.OnSlot) + 1; next.next = partOf(s, p.OnSlot, o.Outbox).next`}},
		nets:  []net{{"TestSimNoEventIsLost"}, {"TestAGroupReadsEachEventInOrder"}},
	},
	{
		name: "failedisdone", what: "An event counts as handled when its handler has failed.",
		edits: []edit{{`err = c.handle(ctx, event)`, `_ = c.handle(ctx, event)`}},
		nets:  []net{{"TestSimNoEventIsLost"}, {"TestEachGroupGetsEveryEventInTheOrderOfItsKey"}},
	},
	{
		name: "sharedpart", what: "Two consumers of a group get the events of a key at the same time.",
		edits: []edit{{`p.Token == 0 && (now.lease > s.Now() || p.Next != now.next)`, `p.Token == 0 && p.Next != now.next`}},
		nets:  []net{{"TestAGroupReadsEachEventInOrder"}},
	},
	{
		name: "evictevents", what: "Events are evicted like cached values.",
		edits: []edit{{`if n.kind() == EventKind {`, `if false {`}},
		nets:  []net{{"TestEventsMakeRoomTheOldestFirst"}},
	},

	// The executor, and the order of pipelines.
	{
		name: "noguard", what: "A script is committed though a string that it has read has changed.",
		edits: []edit{{`if e.mustCompare() {`, `if e.mustCompare() && e.Tree {`}},
		nets:  []net{{"TestSimRedisProgramsHold"}},
	},
	{
		name: "earlyreply", what: "A script is answered before its commit.",
		edits: []edit{{`res := c.cfg.Cluster.Do(ctx, txn, caller.Options{User: access.System, Seen: c.clients[0], Once: true})`,
			`var res op.Result; go c.cfg.Cluster.Do(context.WithoutCancel(ctx), txn, caller.Options{User: access.System, Once: true})`}},
		nets: []net{{"TestSimRedisProgramsHold"}},
	},
	{
		name: "lostbatch", what: "A batch runs again, though nobody knows whether its commit has succeeded.",
		edits: []edit{{"case res.Err.Is(op.ErrUnavailable):\n\t\tb.lost", "case res.Err.Is(op.ErrUnavailable), res.Err.Is(op.ErrUnknownOutcome):\n\t\tb.lost"}},
		nets:  []net{{"TestACommitOfUnknownOutcomeIsNotRunAgain"}},
	},
	{
		name: "uncheckedrun", what: "The executor reads with the rights of the node.",
		edits: []edit{{`t.user = j.User`, `t.user = access.System`}},
		nets:  []net{{"TestTheExecutorReadsNothingForAUserWhoMayOnlyWrite"}},
	},
	{
		name: "twoversions", what: "A script reads pages of two versions of a collection.",
		edits: []edit{{`case s.found.Version != root.Version:`, `case false:`}},
		nets:  []net{{"TestACollectionThatShrinksWhileItIsReadIsNotDamaged"}},
	},
	{
		name: "orderbykey", what: "A write overtakes an earlier one of its connection in another group.",
		edits: []edit{{`case p.session.OrderByKey && p.session.Tracking == nil:`, `case true:`}},
		nets:  []net{{"TestSimRedisProgramsHold"}, {"TestNothingOvertakesAWrite"}},
	},

	{
		name: "wrongconnection", what: "A connection gets the replies of another one in its shared series.",
		edits: []edit{{`own := results[:min(len(results), len(c.ops))]`, `own := res.Results[:min(len(results), len(c.ops))]`}},
		nets:  []net{{"TestConnectionsShareASeriesAndGetTheirOwnReplies"}, {"TestSimOrderHoldsOnSharedConnections"}},
	},
	{
		name: "earlymessage", what: "A message is published before the commit of the writes in front of it.",
		edits: []edit{
			{"if (u.done || u.kind == read && !p.ordersReads()) && !p.holdsMessages {", "if u.done || u.kind != message {"},
			{"way, members := p.plan(units)", "p.publish(units); way, members := p.plan(units)"},
		},
		nets: []net{{"TestABatchHasOneCommit"}, {"TestSimOrderHoldsOnSharedConnections"}},
	},
	{
		name: "sharedrights", what: "An operation in a shared series has the rights of another connection.",
		edits: []edit{{`opcodec.Forbids(o, c.opts.User) != nil || op.Check`, `false && opcodec.Forbids(o, c.opts.User) != nil || op.Check`}},
		nets:  []net{{"TestASharedSeriesLendsNoRights"}},
	},
	{
		name: "guestrights", what: "A blocked client pops with the rights of the pusher.",
		edits: []edit{{"user := p.session.User()\n\tif g.request", "user := access.System\n\tif g.request"}, {"// Guest is a blocked command", "import \"github.com/ringraft/ringraft/internal/auth/access\"\n// Guest is a blocked command"}},
		nets:  []net{{"TestABlockedClientThatHasLostItsRightGetsNothing"}},
	},
	{
		name: "nohalt", what: "A write runs behind one that an outage has dropped.",
		edits: []edit{{`case u.kind == write, u.effects()&mayWrite != 0:`, `case false:`}},
		nets:  []net{{"TestNothingRunsBehindADroppedWrite"}},
	},
	{
		name: "watchgap", what: "WATCH misses a key that is created and deleted while EXEC is on its way.",
		edits: []edit{{`tx.RequireUnwritten(w.key, nextVersion)`, `_ = nextVersion`}},
		nets:  []net{{"TestWatchOfAMissingKeyLastsUntilTheCommit"}},
	},
	{
		name: "latetransient", what: "WATCH misses a key that an acknowledged, unfinished transaction has created and deleted.",
		edits: []edit{{`if locked && writer == nil {`, `if locked && false {`}},
		nets:  []net{{"TestSimWatchOrdersATransientKeyByItsReply"}},
	},
	{
		name: "tornmget", what: "MGET shows a later write without an earlier one.",
		edits: []edit{{`if valid || err != nil {`, `if valid || earlier == nil || err != nil {`}},
		nets:  []net{{"TestSimReadsOfManyKeysShowWritesInOrder"}},
	},
	{
		name: "busymget", what: "MGET reads a busy key, and does not check the other keys afterwards.",
		edits: []edit{{`slices.Equal(later.versions(), versions)`, `later != nil`}},
		nets:  []net{{"TestSimMGetOfABusyKeyShowsOneInstant"}},
	},
	{
		name: "latejob", what: "A leader runs a forwarded script that its sender has run already.",
		edits: []edit{{`stored.sequence >= r.Sequence || `, ``}},
		nets:  []net{{"TestSimALateForwardedScriptDoesNothing"}},
	},
	{
		name: "racingreads", what: "Pipelined reads show a later write without an earlier one.",
		edits: []edit{{`return p.front.lacksReplicaOf(u.Key())`, `return true`}},
		nets:  []net{{"TestSimReadsOfManyKeysShowWritesInOrder"}},
	},
	{
		name: "remotewaiter", what: "A pusher does not wait for the blocked clients of other nodes.",
		edits: []edit{{`a.others.learn(from, m)`, ``}},
		nets:  []net{{"TestSimClientsOfOtherNodesAreServedBeforeThePushersNextCommand"}},
	},
	// Queues.
	{
		name: "anyoutcome", what: "A worker that has lost a job can settle it.",
		edits: []edit{{`if !found || o.Token == 0 || o.Token != j.Token {`, `if !found {`}},
		nets:  []net{{"TestSimEveryJobIsDoneOnce"}, {"TestQueuesAreThoseOfTheModel"}, {"TestAJobAndItsEffectsAreOneStep"}},
	},
	{
		name: "effectsalone", what: "The effects of a job happen though its worker has lost it.",
		edits: []edit{{`if all && int(q.Number) < len(outcomes) {`, `if all && false {`}},
		nets:  []net{{"TestSimEveryJobIsDoneOnce"}, {"TestQueuesAreThoseOfTheModel"}, {"TestAJobAndItsEffectsAreOneStep"}},
	},
	{
		name: "nojoborder", what: "Jobs with the same order key are in work at the same time.",
		edits: []edit{{`if first, found := q.Get(turn); found && wordAt(first, 0) != j.Number {`, `if first, _ := q.Get(turn); false && first != nil {`}},
		nets:  []net{{"TestSimEveryJobIsDoneOnce"}, {"TestQueuesAreThoseOfTheModel"}},
	},
	{
		name: "jobsofthedead", what: "The jobs of a worker that has died stay with it.",
		edits: []edit{{`if int64(wordAt(key, 1)) > q.Now {`, `if int64(wordAt(key, 1)) > q.Now || state == JobClaimed {`}},
		nets:  []net{{"TestQueuesAreThoseOfTheModel"}},
	},
	{
		name: "jobunheard", what: "Workers that wait do not hear of a new job.",
		edits: []edit{{`hasPages | Lasting, announce: wakeReaders`, `hasPages | Lasting`}},
		nets:  []net{{"TestANewJobWakesThoseWhoWait"}},
	},
	{
		name: "blindcommand", what: "A command on a queue does not see what it has done with the jobs before.",
		edits: []edit{{`if i, changed := c.findLater(key); changed {`, `if i, changed := c.findLater(key); changed && false {`}},
		nets:  []net{{"TestACommandSeesWhatItHasDone"}},
	},
	{
		name: "refusedtogether", what: "A job that the cluster refuses lets others fail that were pushed at the same time.",
		edits: []edit{{`p.err, p.alone = err, refused; err == nil`, `p.err, p.alone = err, refused && false; err == nil`}},
		nets:  []net{{"TestCallsAtTheSameTimeAreSentTogether"}},
	},
	{
		name: "twofires", what: "A schedule makes the next job again if a worker has died.",
		edits: []edit{{`found = found && s.number == number; found {`, `found = found && number > 0; found {`}, {`q.schedule(j.Schedule); found && s.number == j.Number {`, `q.schedule(j.Schedule); found {`}},
		nets:  []net{{"TestAScheduleMakesOneJobForEachTime"}},
	},

	// Sagas and reconciliation.
	{
		name: "guessunknown", what: "A step whose worker has died counts as one that has not happened.",
		edits: []edit{{`s.Begun = s.Begun || before`, `s.Begun = before && false`}},
		nets:  []net{{"TestASagaEndsWholeOrUndone"}, {"TestWhatAPersonSaysIsTrueOnce"}},
	},
	{
		name: "newkeys", what: "Each attempt at a step has a key of its own, so partners do it twice.",
		edits: []edit{{`Key: fmt.Sprintf("%s/%s/%s/%s", r.saga.Name,`, `Key: fmt.Sprintf("%d/%s/%s/%s/%s", a.Token, r.saga.Name,`}},
		nets:  []net{{"TestASagaEndsWholeOrUndone"}, {"TestProcessesAreKilledAtEachStep"}},
	},
	{
		name: "forgetfirst", what: "The first step of a saga is not undone.",
		edits: []edit{{`before = r.steps[r.at-1].Name`, `before = r.steps[r.at-1].Name; if r.at == 1 { before = "" }`}},
		nets:  []net{{"TestASagaEndsWholeOrUndone"}, {"TestUndoFindsOutFirst"}},
	},
	{
		name: "undopivot", what: "A refusal after the pivot undoes what can no longer be undone.",
		edits: []edit{{`case errors.As(err, &refused) && !r.state.Final:`, `case errors.As(err, &refused):`}},
		nets:  []net{{"TestAfterThePivotThereIsNoWayBack"}},
	},
	{
		name: "forgetstopped", what: "A step that was stopped with its worker counts as one that has not begun.",
		edits: []edit{{`if err != nil && ctx.Err() != nil {
		// The queue would`, `if false {
		// The queue would`}},
		nets: []net{{"TestAStepThatWasStoppedMayHaveHappened"}},
	},
	{
		name: "oldanswer", what: "What a person has said of a step is believed after the step was tried again.",
		edits: []edit{{`s.Told = &Told{Undo: told.Undo}`, ``}},
		nets:  []net{{"TestWhatAPersonSaysIsTrueOnce"}},
	},
	{
		name: "believescan", what: "What has changed during a comparison is a difference.",
		edits: []edit{{`return found, w.listed, nil
	case`, `return found, true, nil
	case`}},
		nets: []net{{"TestChangesDuringAComparisonAreNoDifferences"}},
	},
	{
		name: "mergewrong", what: "Runs on disk are merged in a wrong order, and differences are missed or made up.",
		edits: []edit{{`return cmp.Or(bytes.Compare(h[i].sortKey, h[j].sortKey), cmp.Compare(h[i].number, h[j].number)) < 0`, `return h[i].number < h[j].number`}},
		nets:  []net{{"TestEveryDifferenceIsFound"}},
	},

	// Elements on their way to clients.
	{
		name: "poponly", what: "An element that was popped is nowhere but at the node, so it is lost if the node dies.",
		edits: []edit{{`func (t *Tracker) Covers(keys ...[]byte) bool {`, `func (t *Tracker) Covers(keys ...[]byte) bool { return false;`}},
		nets:  []net{{"TestSimElementsComeBackFromDeadNodes"}},
	},
	{
		name: "deliveredatonce", what: "An element counts as delivered before its client has read it.",
		edits: []edit{{`case !e.closed && e.end > acknowledged:`, `case !e.closed && acknowledged < 0:`}},
		nets:  []net{{"TestSimElementsComeBackFromDeadNodes"}},
	},
}
