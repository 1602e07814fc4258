package consensus

import "time"

// The time limits of a replica.
const (
	WriteTimeout = 5 * time.Second // after this, the outcome of an entry is unknown
	ReadTimeout  = 2 * time.Second // of a linearizable read
	CallTimeout  = time.Second     // of a call to another node
)

// Beat is the time between two heartbeats of a leader that is replaced after it was silent for the
// duration heartbeat. The network should send those of all groups together, when the time of day is
// a multiple of Beat.
func Beat(heartbeat time.Duration) time.Duration { return heartbeat * 3 / 10 }

// raftTimeout is the minimum time that a follower waits before Raft starts an election by itself. Nodes
// find a silent leader up to one beat after the heartbeat timeout, and then tell each other. Until
// then Raft must not start elections, since a candidate cannot be told to start one. A leader
// prepares its next heartbeat after at most a fifth of this time, which must be less than a beat.
func raftTimeout(heartbeat time.Duration) time.Duration { return heartbeat * 14 / 10 }

// UntilNext returns the time until the time of day is a multiple of period. A node does its
// periodic work at these moments, all at once. For an idle process, waking up costs more than the
// work.
func UntilNext(period time.Duration) time.Duration {
	return period - time.Duration(time.Now().UnixNano())%period
}
