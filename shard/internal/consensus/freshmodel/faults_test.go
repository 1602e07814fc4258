package freshmodel

import "github.com/ringraft/ringraft/integration/testkit/search"

// fault is a change of the protocol that breaks one rule. The table says what it does.
type fault int

const (
	noFault fault = iota

	noMarks
	markedLate
	leaderUnmarked
	markOfNewestKey
	removedAwaited
	oldClock
	unreadyPasses
	followerPasses
	tellUnapplied
	announcementAssumed

	leaseForever
	slowClock
	leaseFromAnswer
	leaseAtStart
	noteFirst
	unready

	releaseEarly
	releaseLate
	tellEarly
	releaseBeforeDisk
	deposedWaitsForNobody

	successorWaitsForNobody
	confirmLate
	ownRoundsForgotten
	startUnnamed
	askerUnnoted

	leaseKept
	questionKept
	oldEndOfHolder
	oldEndOfLeader
	brokenIsEnd
	endCoversInherited
	endCoversAll

	snapshotEarly
	restoreKeepsLease
	restoreKeepsReads

	prepareUnmarked
	lockIgnored
	decidedEarly

	removedForgotten
	removedEarly
	removedServed
	nonvotersForgotten
	joiningServed
	oldName
	changesAtOnce
	changedAtStart

	// These changes break nothing.
	clockFirst
	askerConfirms
	committedNoted
	noQuietConnection
)

// world is a model with all its bounds. It can be searched with any fault.
type world interface {
	search(f fault, limit int) search.Result
}

// The replicas that are read from. At first A leads.
var (
	atA  = []int{0}
	atB  = []int{1}
	atBC = []int{1, 2}
	atAB = []int{0, 1}
)

// faults lists all faults, the rule of the package's documentation that each one breaks, and a small
// world in which that is noticed.
var faults = []struct {
	fault fault
	rule  string
	what  string
	world world
}{
	{noMarks, "mark", "nobody marks keys", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{markedLate, "mark", "a follower marks keys after it has acknowledged the entry", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{leaderUnmarked, "mark", "a leader does not mark the keys of its own entries", group{readers: atA, writes: 1, terms: 2, span: 2}},
	{markOfNewestKey, "mark", "of two keys that share a mark, only the newer one waits", group{readers: atB, writes: 2, terms: 1, span: 2, otherKey: true, sharedMarks: true}},
	{removedAwaited, "read", "a read waits for an entry that was removed from the log", group{readers: atA, writes: 2, terms: 2, span: 1}},
	{oldClock, "read", "a read trusts a lease that was found before the read began", group{readers: atB, writes: 1, terms: 1, span: 1}},
	{unreadyPasses, "pass", "a leader trusts its state before it has released an entry of its term", group{readers: atB, writes: 1, terms: 2, span: 1, still: true}},
	{followerPasses, "pass", "a replica that leads no longer trusts its commit index", group{readers: atA, writes: 1, terms: 2, span: 1, still: true}},
	{tellUnapplied, "pass", "followers hear of a commit before the leader has applied it", group{readers: atAB, writes: 1, terms: 1, span: 1, still: true}},
	{announcementAssumed, "announce", "a follower takes a new lease for a sign that it was told of all commits", group{readers: atB, writes: 1, terms: 1, span: 2}},

	{leaseForever, "lease", "a lease never ends", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{slowClock, "lease", "a lease lasts a tick longer than others wait for it", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{leaseFromAnswer, "lease", "a lease counts from the leader's answer, and not from the question", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{leaseAtStart, "lease", "a replica has a lease before it has applied its old log", group{readers: atB, writes: 1, terms: 1, span: 2, crashes: 1}},
	{noteFirst, "lease", "the leader notes the index, and then makes the replica a holder", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{unready, "lease", "a leader gives leases before it has released an entry of its term", group{readers: atB, writes: 1, terms: 2, span: 2}},

	{releaseEarly, "release", "the leader waits for no holder", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{releaseLate, "release", "a replica becomes a holder after the leader has looked at the holders, and before it releases", group{readers: atB, writes: 1, terms: 1, span: 2}},
	{tellEarly, "release", "followers hear of a commit before the release", group{readers: atBC, writes: 1, terms: 1, span: 2}},
	{releaseBeforeDisk, "release", "the leader releases entries that are not on its disk", group{readers: atB, writes: 1, terms: 2, span: 1, still: true, crashes: 1, ownDisk: true}},
	{deposedWaitsForNobody, "apply", "a replica that leads no longer applies what it had committed, and waits for no holder", group{readers: atB, writes: 1, terms: 2, span: 2}},

	{successorWaitsForNobody, "succeed", "a new leader does not wait for older leases", group{readers: atB, writes: 1, terms: 2, span: 2}},
	{confirmLate, "succeed", "a voter looks at its term, and notes the time later", group{readers: atB, writes: 1, terms: 2, span: 1}},
	{ownRoundsForgotten, "succeed", "a leader does not count its own questions as confirmations of its term", group{readers: atB, writes: 1, terms: 2, span: 2}},
	{askerUnnoted, "succeed", "a replica confirms the leader's term with its question, and does not note that", group{readers: atB, writes: 1, terms: 2, span: 1}},
	{startUnnamed, "succeed", "a voter that has restarted says that it has confirmed nothing", group{readers: atB, writes: 1, terms: 2, span: 1, still: true, crashes: 1}},

	{leaseKept, "farewell", "a replica says that it has dropped its lease, and keeps it", group{readers: atB, writes: 1, terms: 1, span: 2, farewells: 1}},
	{questionKept, "farewell", "a replica drops its lease, and takes one that it had asked for before", group{readers: atB, writes: 1, terms: 1, span: 2, farewells: 1}},
	{oldEndOfHolder, "farewell", "the end of an old connection ends a lease that was asked for over a newer one", group{readers: atB, writes: 1, terms: 1, span: 2, farewells: 1}},
	{oldEndOfLeader, "farewell", "the end of an old connection ends what a voter has confirmed over a newer one", group{readers: atA, writes: 1, terms: 2, span: 1, still: true, farewells: 1}},
	{brokenIsEnd, "farewell", "a connection that fails counts as closed by the other side", group{readers: atB, writes: 1, terms: 1, span: 2, farewells: 1}},
	{endCoversInherited, "farewell", "a follower's farewell to a new leader ends what older leaders gave to the follower", group{readers: atB, writes: 1, terms: 2, span: 1, still: true, farewells: 1}},
	{endCoversAll, "farewell", "the end of a leader ends the leases that it gave to others", group{readers: atB, writes: 1, terms: 2, span: 1, still: true, farewells: 1}},

	{snapshotEarly, "snapshot", "a snapshot has entries that are not released", group{readers: atBC, writes: 1, terms: 1, span: 2, snapshots: 1}},
	{restoreKeepsLease, "snapshot", "a replica gets an older state, and keeps its lease", group{readers: atB, writes: 1, terms: 1, span: 2, snapshots: 2}},
	{restoreKeepsReads, "snapshot", "a replica gets an older state, and ends a read that had begun before", group{readers: atB, writes: 1, terms: 1, span: 2, snapshots: 2}},

	{prepareUnmarked, "transaction", "the entry that prepares a transaction marks no keys", group{readers: atB, terms: 1, span: 2, transaction: true}},
	{lockIgnored, "transaction", "a read of a locked key does not wait", group{readers: atB, terms: 1, span: 2, transaction: true}},
	{decidedEarly, "transaction", "a transaction is committed before all groups have released its first half", group{readers: atB, terms: 1, span: 2, transaction: true}},

	{removedForgotten, "members", "a leader removes a voter, and no longer waits for its lease", members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{removedEarly, "members", "a voter is removed while it holds a lease. This leader waits for it, and the next one does not", members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{removedServed, "members", "a leader gives a lease to a replica that it has removed", members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{nonvotersForgotten, "members", "a new leader does not wait for replicas that have no vote", members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{joiningServed, "members", "a replica gets a lease while a change is not committed", members{terms: 2, span: 1, entries: 4, moved: 0b1000, first: change{voters: 0b0111}}},
	{oldName, "members", "a replica is removed, and comes back under its old name with an empty log", members{terms: 2, span: 1, entries: 5, moved: 0b1000, first: change{voters: 0b0111, readers: 0b1000}}},
	{changesAtOnce, "members", "two changes of the voters follow each other within a lease", members{terms: 2, span: 1, entries: 4, moved: 0b1111, first: change{voters: 0b0111, readers: 0b1000}}},
	{changedAtStart, "members", "a new leader changes the voters before all older leases have ended", members{terms: 3, span: 1, entries: 5, still: true, moved: 0b1010, first: change{voters: 0b0111, readers: 0b1000}}},
}

// farFaults are noticed after most states. Together they take more time than all others.
var farFaults = []fault{removedAwaited, releaseBeforeDisk, startUnnamed, oldEndOfLeader, endCoversInherited, changedAtStart}
