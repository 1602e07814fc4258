package peercall

// Kind is the kind of a request from another node. Requests and answers consist of a byte for
// the kind and a document in MessagePack.
type Kind byte

const (
	Greet         Kind = 1  // who and where are you? A formation.Greeting → another one; also for non-members
	Confirm       Kind = 2  // are these terms still yours? → yes or no, a byte each
	Digest        Kind = 3  // your digest at an index: audit.Question → audit.Answer
	Touch         Kind = 4  // keys that reads used: reads.TouchRequest → reads.TouchReply
	Status        Kind = 5  // what is wanted, and of which node → clusterop.NodeStatus
	Propose       Kind = 6  // a meta.Command for the meta leader → meta.Result
	Transfer      Kind = 7  // a clusterop.Transfer for a group's leader → meta.Result
	Latest        Kind = 8  // a question and reads, for a group's leader → see package reads
	Serve         Kind = 9  // an op.Request → op.Result
	ServeAs       Kind = 70 // the Owner of an op.Request in eight bytes, and the request → op.Result
	FailureReport Kind = 10 // a report that a node is gone, or back → nothing
	Front         Kind = 25 // a message from a front to the same front of another node → its answer
	HotKeys       Kind = 28 // nothing → clusterop.NodeHotKeys
	Batch         Kind = 29 // several op.Request → an op.Result for each; see package forward
	Reserve       Kind = 31 // for a group's leader: a writes.ReservationCall → writes.ReservationAnswer
	Announce      Kind = 32 // the id of a group, for its leader: tell my replica now what is committed → whether there is a replica
	Acks          Kind = 35 // a acks.Question → a acks.Report for each of its groups that this node leads
	Roster        Kind = 36 // the sender's roster.Card → that of this node
	Time          Kind = 37 // nothing → clustertime.Reading
	Blank         Kind = 44 // the id of a group, for its leader: append an empty entry → whether it has
	Log           Kind = 45 // the id of a group → consensus.LogStatus
	Snapshot      Kind = 46 // a consensus.SnapshotCall → consensus.SnapshotAnswer
	Verifiers     Kind = 50 // a login.Message → a login.Entry for each verifier that the sender may lack
	Epoch         Kind = 51 // nothing → the epoch of the cluster map
	Divide        Kind = 57 // for the meta leader: the usage of a group has changed. Nothing → whether this node leads
	Samples       Kind = 58 // for a group's leader: a sampling.Report → sampling.Rates
	Timed         Kind = 60 // the body of another call, its kind, and the cluster time by which it must arrive → its answer
	ReadBatch     Kind = 61 // reads of any groups of this node → see package readbatch
	VoterStates   Kind = 62 // a list of loss.Question → a loss.State for each
	Measure       Kind = 63 // a fitness.Question → fitness.Measurement
	Priority      Kind = 64 // a clusterop.SetPriority for this node → meta.Result

	// These and Confirm consist of claims: a group and a term each. The number of the sender's quiet
	// connection to this node can follow. All numbers have eight bytes.
	Confirmed Kind = 12 // when did you last confirm an older term? → the time since then in ns, and a node or "". See consensus
	Recall    Kind = 13 // return your lease → yes or no
	Lease     Kind = 14 // for the leader of the groups: the sender wants leases → this node's time, and an index each
)

// Calls about the members of the cluster.
const (
	Join          Kind = 15 // to join the cluster: a formation.JoinRequest → formation.JoinResponse; also for non-members
	GroupEntry    Kind = 16 // the id of a group, for the meta leader → what the newest map says of it
	Map           Kind = 18 // the epoch of the caller's map → a newer one, or nothing
	Backup        Kind = 30 // for a group's leader: a backup.Call → backup.Answer
	ReadCopy      Kind = 20 // a clusterop.ReadSaved for this node → copies.Part
	Seed          Kind = 23 // create a replica of a new group: a split.SeedRequest → split.ChildStatus
	ParentEntries Kind = 24 // entries for a new group, and how far is it? A split.EntriesRequest → split.ChildStatus
	Wake          Kind = 33 // for a group's leader: a split.WakeCall → split.WakeAnswer
	Archive       Kind = 34 // a call of an archiver → its answer
	CatchUp       Kind = 17 // has your replica caught up? A CatchUpQuestion → bool

	Readmit      Kind = 38 // for the meta leader: the placement.Node of a member's new incarnation → meta.Result
	SeenProgress Kind = 39 // what have you seen of my replicas? Nothing → a witness.Progress each
	TermStarts   Kind = 40 // the id of a group → a witness.Entry for each of its recent terms
)
