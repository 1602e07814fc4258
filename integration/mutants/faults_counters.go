package main

// counterFaults break counters that add up what their callers add.
var counterFaults = []fault{
	{
		name: "countagain", what: "A sum whose answer is lost is sent as a new one, and counts twice.",
		edits: []edit{{`res, err := a.client.do(ctx, a.step(a.part, a.signed(size)), Local)`, `short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		res, err := a.client.do(short, a.step(a.part, a.signed(size)), Local)
		late := short.Err() != nil
		if cancel(); late && ctx.Err() == nil {
			continue
		}`}},
		nets: []net{{"TestASumWithoutAnAnswerCountsOnce"}},
	},
	{
		name: "countleavers", what: "An addition counts though its caller was told that nothing happened.",
		edits: []edit{{`case x.state.CompareAndSwap(addendWaits, addendSent):`, `case x.state.Swap(addendSent) != addendSent:`}},
		nets:  []net{{"TestWhoLeavesIsToldTheTruth"}},
	},
	{
		name: "refusetogether", what: "All callers are refused whose sum does not fit, though some of them do.",
		edits: []edit{{"takeBack(sent)\n\t\t\twaiting = append(sent, later...)", "answer(sent, a.refusal(a.value))\n\t\t\twaiting = later"}},
		nets:  []net{{"TestOnlyThoseAreRefusedWhoDoNotFit"}},
	},
	{
		name: "wholebounds", what: "Each part of a counter has the bounds of the whole, so tickets are sold twice.",
		edits: []edit{{`each, rest := n/int64(parts), n%int64(parts)`, `each, rest := n, int64(0)`}},
		nets:  []net{{"TestPartsStayWithinTheirShares"}, {"TestCountersSellExactlyWhatThereIs"}},
	},
	{
		name: "hastyrefusal", what: "Callers are refused after one look at the parts, while room moves between them.",
		edits: []edit{{`case steps == nil && slices.Equal(before, now):`, `case steps == nil && (before == nil || slices.Equal(before, now)):`}},
		nets:  []net{{"TestNobodyIsRefusedWhileRoomMoves"}},
	},
	{
		name: "evictcounters", what: "A counter can be evicted, and then begins at 0 again.",
		edits: []edit{{`TTL: k.ttl, Protect: true, Cond: op.Cond{Kind: op.CondAbsent}`, `TTL: k.ttl, Cond: op.Cond{Kind: op.CondAbsent}`}},
		nets:  []net{{"TestAThousandCallersShareRequests"}},
	},
}
