// Package consensus is one Raft group, as seen from one of its replicas. It keeps the promises
// below, whatever fails. It knows neither operations nor the state that they change, only a
// [Machine].
//
// A [Host] holds the replicas of a node. This is a command's way through a [Replica]:
//
//	Propose ─▶ Raft ─▶ log (ahead.go) ─┬─▶ own disk ──────────────┐
//	                                   └─▶ followers ─▶ majority ─┴─▶ Machine.ApplyBatch ─▶ Result
//
// The promises:
//
//   - A command with a result is on the disks of a majority, including this node's.
//   - After a refusal ([Refused]), the command was not applied and never will be.
//   - [Replica.ReadIndex] returns when the state shows everything that was acknowledged before.
//   - [Replica.Leased] tells whether this replica knows of every entry that somebody may have seen.
//     So it can show the latest state without asking.
//   - [Replica.Within] tells whether the state here is as fresh as a reader wants it.
//   - A replica that has lost its data does not vote.
//   - A dormant replica stores the log and votes, but serves nobody: see dormant.go and cold.go.
//
// # Parts of a replica
//
// A Replica connects these parts (replica.go). They share the instance of Raft (instance.go), and each owns its other fields:
//
//   - leadership knows whether the replica may act as the leader (leadership.go, handover.go, change.go).
//   - readLeases knows whether it may answer a read (lease.go, renewal.go, confirmations.go, readindex.go).
//   - holders makes writes wait for the replicas that have a lease (holders.go).
//   - compactor writes snapshots, and scrubber reads them again (compact.go, scrub.go).
//   - coldLog stands in for the state of a cold replica (cold.go). Its fetcher copies snapshots from others (fetch.go, lender.go).
//   - A snapshot for a follower outlives broken connections (outgoing.go).
//   - wakeups sends a snapshot to a dormant replica (dormant.go).
//
// # Faults of hashicorp/raft
//
// The group's Raft is hashicorp/raft v1.7.3. Only shard/storage, transport/peer and raftfsm know it
// too, for its types. This package works around these faults:
//
//   - Heartbeats handled beside the main loop race with changes of term (raft#695). So
//     transport/peer delivers them like all other messages.
//   - One refused append can block the append pipeline for good (raft#612). So ahead.go and
//     transport/peer support no pipelining.
//   - A second leadership transfer to a replica that hangs blocks the leader (raft#696). So
//     [Replica.HandOver] tries once per target and term. [Replica.Stuck] tells if that was not
//     enough.
//   - A snapshot is installed again and again if the follower's log conflicts with it (raft#697),
//     ends before it, or has no entry at its end: see restore.go.
//   - A follower that fails to replace conflicting entries still believes that it has them: see
//     tail.go.
//   - A leader's disk writes before its followers' disks, not at the same time: see ahead.go.
//   - Messages, entries and snapshots are stored before they are checked. If they are damaged, Raft
//     panics at each start: see admission.go, incoming.go and bootstrap.go.
//   - VerifyLeader counts replicas that do not vote, and answers to earlier questions. So
//     readindex.go asks a majority itself.
//   - AppliedIndex is what the state machine was given, not what it shows. [Machine] has the
//     latter.
//   - After a start, a replica shows an older state than before: see [Replica.CaughtUp].
//   - Followers learn late that the last entry is committed. After a broken connection they also
//     learn late what they missed: see announce.go and leadership.go.
//   - Each replica waits a random time before it replaces a silent leader. It waits as long if the
//     leader's process has ended: see elections.go.
//   - Timeouts are fixed, and expire while the process stands still: see timeouts.go and patience.go.
//   - A vote takes three synced writes: see votestore.go.
//   - If a leader dies during a change of members, a majority can fail to elect another: see votes.go.
//   - A log is limited by entries, not by bytes: see compact.go.
//
// Decision 0009 has a test for each of them, and what else is surprising.
package consensus
