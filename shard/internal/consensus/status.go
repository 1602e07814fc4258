package consensus

import "github.com/hashicorp/raft"

// The roles of a replica. A replica that is dormant or being closed counts as a follower.
const (
	Follower  = "follower"
	Candidate = "candidate"
	Leader    = "leader"
)

// Status is the state of a replica.
type Status struct {
	Role       string
	Term       uint64
	Commit     uint64 // the last index that is committed, as far as this replica knows
	Applied    uint64 // the last index that the state shows
	Voters     int    // of the group; only a leader tells
	CloseFrom  uint64 // the index that a follower needs to be close behind in bytes
	WriteError error  // of the last write to disk
	Stalled    bool   // it leads, and its entries have waited for a commit for seconds

	SnapshotDamaged bool  // and not yet replaced
	SnapshotBytes   int64 // on disk
}

// Status returns the state of this replica.
func (r *Replica) Status() Status {
	role, voters := Follower, 0
	switch r.raft.State() {
	case raft.Leader:
		role, voters = Leader, len(r.voters())
	case raft.Candidate:
		role = Candidate
	}
	if r.Dormant() != nil {
		role, voters = Follower, 0
	}
	return Status{
		SnapshotBytes: r.fetcher.own().bytes,
		Role:          role, Term: r.Term(), Commit: r.raft.CommitIndex(), Applied: r.Applied(), Voters: voters,
		WriteError: r.store.WriteError(), SnapshotDamaged: r.scrubber.damaged.Load(),
		Stalled: role == Leader && r.stall.stalledAt(r.raft.CommitIndex()),

		CloseFrom: r.CloseFrom(),
	}
}

// WriteError returns that of the last write to disk.
func (r *Replica) WriteError() error { return r.store.WriteError() }
