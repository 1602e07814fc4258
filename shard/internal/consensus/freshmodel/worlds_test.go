package freshmodel

// worlds are searched for an answer that is too old, and must have none.
var worlds = []struct {
	name   string
	change fault // a change that breaks no rule
	world  world
	long   bool
}{
	{name: "reads at a follower", world: group{readers: atB, writes: 1, terms: 2, span: 2}},
	{name: "reads at the first leader", world: group{readers: atA, writes: 1, terms: 2, span: 2}},
	{name: "reads at a leader and a follower, one term", world: group{readers: atAB, writes: 2, terms: 1, span: 1, ownDisk: true}},
	{name: "reads at two followers", world: group{readers: atBC, writes: 2, terms: 1, span: 1}},
	{name: "reads that look at the clock before the mark", change: clockFirst, world: group{readers: atB, writes: 1, terms: 2, span: 1}},
	{name: "such reads at the first leader", change: clockFirst, world: group{readers: atA, writes: 1, terms: 2, span: 1}},
	{name: "reads at a leader with a slow disk", world: group{readers: atA, writes: 2, terms: 1, span: 1, ownDisk: true}},
	{name: "a transaction, and reads at the leader", world: group{readers: atA, writes: 1, terms: 1, span: 2, transaction: true}},
	{name: "questions that confirm the leader's term", change: askerConfirms, world: group{readers: atB, writes: 1, terms: 2, span: 2}},
	{name: "leases from the committed index, and no lock", change: committedNoted, world: group{readers: atB, writes: 1, terms: 2, span: 1}},
	{name: "two keys with one mark", world: group{readers: atB, writes: 2, terms: 1, span: 2, otherKey: true, sharedMarks: true}},
	{name: "two keys with two marks", world: group{readers: atB, writes: 2, terms: 1, span: 2, otherKey: true}},
	{name: "farewells of a follower", world: group{readers: atB, writes: 2, terms: 1, span: 2, farewells: 2}},
	{name: "farewells to a new leader", world: group{readers: atB, writes: 1, terms: 2, span: 1, farewells: 1}},
	{name: "farewells of a leader", world: group{readers: atA, writes: 1, terms: 2, span: 1, farewells: 1}},
	{name: "a restart", world: group{readers: atB, writes: 1, terms: 1, span: 2, crashes: 1}},
	{name: "snapshots", world: group{readers: atB, writes: 2, terms: 1, span: 2, snapshots: 2}},
	{name: "a transaction", world: group{readers: atB, writes: 1, terms: 1, span: 2, transaction: true}},
	{name: "a replica without a vote is removed, and another one added", world: members{terms: 2, span: 1, entries: 4, moved: 0b1100, first: change{voters: 0b0011, readers: 0b0100}}},
	{name: "a voter is replaced", long: true, world: members{terms: 2, span: 1, entries: 5, moved: 0b1010, first: change{voters: 0b0111}}},
	{name: "changes of members", world: members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},

	{name: "a crash and a new leader", long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, crashes: 1}},
	{name: "a crash of the first leader, which is read from", long: true, world: group{readers: atA, writes: 1, terms: 2, span: 1, crashes: 1}},
	{name: "a slow disk, a crash and a new leader", long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, crashes: 1, ownDisk: true}},
	{name: "farewells of a leader, longer leases", long: true, world: group{readers: atA, writes: 1, terms: 2, span: 2, farewells: 1}},
	{name: "three terms", long: true, world: group{readers: atB, writes: 1, terms: 3, span: 1}},
	{name: "three terms, reads at the first leader", long: true, world: group{readers: atA, writes: 1, terms: 3, span: 1}},
	{name: "snapshots and a new leader", long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, snapshots: 2}},
	{name: "a transaction and a new leader", long: true, world: group{readers: atB, terms: 2, span: 2, transaction: true}},
	{name: "a crash and a farewell", long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, crashes: 1, farewells: 1}},
	{name: "a crash of the first leader, and its farewell", long: true, world: group{readers: atA, writes: 1, terms: 2, span: 1, crashes: 1, farewells: 1}},
	{name: "two crashes", long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, crashes: 2}},
	{name: "reads at a leader and a follower", long: true, world: group{readers: atAB, writes: 1, terms: 2, span: 1}},
	{name: "reads at two followers and a new leader", long: true, world: group{readers: atBC, writes: 1, terms: 2, span: 1}},
	{name: "questions that confirm the term, and a crash", change: askerConfirms, long: true, world: group{readers: atB, writes: 1, terms: 2, span: 1, crashes: 1}},
	{name: "a replica without a vote is removed, and another one gets a vote", long: true, world: members{terms: 2, span: 1, entries: 5, moved: 0b1100, first: change{voters: 0b0011, readers: 0b0100}}},
	{name: "a voter is removed and another one added, three terms", long: true, world: members{terms: 3, span: 1, entries: 5, moved: 0b1010, first: change{voters: 0b0111, readers: 0b1000}}},
	{name: "changes of members, three terms", long: true, world: members{terms: 3, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{name: "changes of members, longer leases", long: true, world: members{terms: 2, span: 2, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
}
