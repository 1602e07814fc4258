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
// # The checks of stored snapshots
//
// Running nodes read their snapshots again (shard/consensus/scrub.go), bypassing the page cache. A damaged or missing one is written anew
// from memory. Until the new one has been read, the cluster is degraded.
//
// The checks run at these times:
//
//   - metadata: every 15 s.
//   - content, at 16 MiB/s: after 2 s per MiB of the node's records, but between 15 s and a day.
//   - content: after a failed transfer to a follower.
//
// Logs are checked whenever they are read, and completely at a start.
//
// # Further rules for compaction
//
//   - On a disk that is not roomy, a snapshot for replay time or log size is due at half the log.
//   - At the memory limit, a log also drops the entries that it kept for the archive or for a replica that is catching up.
//   - A node without a data directory has whole entries in memory. It takes a snapshot after 16,384 entries, whatever the size of the
//     state.
//   - shard.Config.SnapshotAfter replaces the first condition with a fixed number of entries.
//   - Old entries are removed 32,768 at a time, so appends do not wait for one long deletion.
//
// # The snapshots that do not wait for their turn
//
// A snapshot does not wait in these cases:
//
//   - The state has less than 1 MiB.
//   - The log has doubled while it waited.
//   - It is urgent: the disk or the memory for the logs is short, or somebody waits for it. That can be an operator, the archive, a dormant
//     replica, a split, a restore, or the repair of a damaged snapshot.
//
// Even then, it waits for the node's own snapshots if the disk is short, or --memory is at most 1GiB.
//
// # The copying and pacing of snapshots
//
//   - Apply saves a copy of a record before its first change, unless the snapshot has written it already.
//   - A slot is written in hash order, in pieces of 32 KiB, each under the read lock. Changed records are skipped, and their copies go with
//     the last piece.
//
// Every change calls preserve first, under the same lock as the pieces. Versions, sessions and transactions are copied at the start. The
// snapshot fails unless its records add up to the digest.
//
// # Speed
//
// At full speed, a snapshot takes CPU and disk time from clients. It only has to keep ahead of the log, so its speed does not depend on the
// size of the state.
//
// The speed depends on the case:
//
//   - usually: four times as fast as the replay cost of the node's logs grows, and at least 8 MiB/s.
//   - urgent: at least move-rate.
//   - the copies of changed records use over an eighth of their memory: doubles with each further sixteenth. From half, there is no limit.
//   - the replica stops: no limit. With over 256 MiB left, the snapshot is dropped.
//
// So a busy node writes snapshots for at most a quarter of the time, and three nodes can take turns.
//
// # Yielding to the log
//
// A sync of the log waits for whatever the disk has queued. So snapshots, copies, backup files and archive directories are written in parts
// of 512 KiB (internal/sys/writeback). The writer waits for each part with sync_file_range.
//
// While a node's log is in use, its snapshots and copies then pause for as long as the part took. A part has at least twice the bytes that
// the log wrote during the last one, so a busy log cannot outgrow its snapshot.
//
// # The entries that a snapshot keeps
//
// A log keeps entries for:
//
//   - any replica that is a little behind: the last 4,096 entries, or 16 MiB.
//   - a replica that is down, or further behind: the entries that it lacks, up to the size of the state. Followers keep them too, since
//     they may lead when it returns.
//   - a replica that is getting a snapshot: all entries after that snapshot, up to its size or 1 GiB, whichever is more.
//   - the archive: what it has not uploaded.
//
// Every 10 s, a log drops those that are no longer needed. The memory for the indexes also limits the entries for a replica that is down:
// to about one per 1,200 bytes of --memory. On a full disk, only the last 8 entries stay.
//
// # The steps of a fast election
//
//  1. Each voter handles the remaining messages from the lost leader. Then it reports the node, and the end of its own log, to the other voters.
//  2. A report counts for 250 ms, and is withdrawn if the node returns.
//  3. When a majority has reported, the voters become candidates 250 ms apart: the longest log first, then by preference. A voter does not
//     start if its term or leader has changed. It first asks the earlier candidates for their terms, and so waits while they store their
//     votes.
//  4. A candidate sends TimeoutNow to its own Raft.
//
// A voter that knows no leader repeats the report of another one. It may have started a moment ago, and never have reached the leader. The
// others reconnect to such a node as soon as it calls them, so it gets their reports.
//
// Raft's own timeout remains as a fallback. It is 1.4 times ours, because TimeoutNow does nothing to a candidate.
//
// # The timeouts of elections
//
// An election gets the time that it needs (shard/consensus/timeouts.go):
//
//   - The first one gets 700 ms, or five times the node's last sync, up to 5 s. So does a handover. Raft's own timeout is no shorter.
//   - Each further term without a leader doubles that, up to 25 s. A known leader resets it.
//   - If a vote takes longer than 250 ms, a candidate first asks all voters for their terms. If one is busy, it waits for the next reports.
//   - Reports start no new election while the voters of the last term may still be syncing.
//   - Failed pre-votes begin no term, so the election after a long partition is not slower.
//   - A replica refuses pre-votes while it stores a vote. A second candidate would split the vote.
//
// # Handovers to preferred leaders
//
//   - The cluster map lists each group's replicas in order of preference. Unless they are kept together, leaders are then spread evenly,
//     even with one node down. cluster transfer changes this order.
//   - After leading for three seconds, a leader hands over to a preferred replica that is up, not leaving, and at most 256 entries behind.
//   - A leader also hands over when its node stops or its disk is nearly full.
//   - It first waits until no entry is in flight. So a planned transfer causes no unknown outcomes.
//   - It tries a target again after 20 s, or in the next term. If a transfer blocks entries for ten seconds, the replica restarts its Raft.
//
// # Heartbeats and announcements
//
//   - All heartbeats to one node share a frame, once per beat of 150 ms.
//   - Heartbeats, maintenance and pings all happen when the time of day is a multiple of the beat (shard/consensus/host.go).
//   - Raft's empty appends are rare: CommitTimeout is 2 s. Instead, the leader announces the commit 5 ms after its last entry
//     (shard/consensus/announce.go).
//   - When a follower returns, the leader appends an entry, so that Raft brings it up to date.
//
// An announcement is an ordinary empty append. It names a committed entry of the leader's term as both previous entry and commit index. A
// follower accepts it only if it has that entry. So a late, repeated or lost announcement does no harm.
//
// At low load, that is a second round for each write. So a follower that nobody reads gets it after 100 ms, unless another entry comes
// first (shard/internal/reads/audience.go). At 100 writes/s, this saves about a quarter of the nodes' CPU.
//
//   - With each stored append, a follower says whether it had no reader or watcher for 10 s. It uses a flag of Raft's answer that Raft
//     heeds only in refusals. So this needs no message and no feature level.
//   - The first reader afterwards asks for the announcement, if one is held back. A weak read waits for that round trip, for 30 ms at most,
//     so it shows no older value. A fresh read would ask the leader anyway.
//   - If the majority is lost within those 100 ms, weak reads at such a follower lack the last entry.
//   - The meta group, and entries such as splits, are always announced after 5 ms.
//
// # Writing ahead of the disk
//
// The leader's log takes commands into memory, returns at once, and writes in the background (shard/consensus/ahead.go). So Raft counts the
// leader too early, and every effect of a commit must wait for the disk instead:
//
//   - ApplyBatch waits until the entry is on disk.
//   - The commit index for followers and reads is capped at what is on disk.
//   - Announcements and snapshots contain only applied entries.
//   - Other entries, such as membership changes, are stored synchronously, after the commands. If that fails for a membership change, the
//     entry stays in memory like a command, and no further change begins.
//
// If the write fails, the leader steps down, and the outcome is unknown. The replica retries every second, and accepts no snapshots
// meanwhile.
//
// # The rounds of a read index
//
// Once the leader has applied the first entry of its term, it answers reads in rounds (shard/consensus/readindex.go):
//
//  1. It notes its commit index.
//  2. It asks the voters until a majority, including itself, confirms its term.
//  3. It checks that it still leads in this term.
//  4. It waits until its state machine has applied the index, and answers.
//
// Reads that arrive during a round share the next one. At most 65,536 reads per group can wait.
//
// If another leader was elected before step 2, a majority has the newer term. So the old term cannot be confirmed.
//
// # Why a node's own pause is no silence
//
// The others may have paused too, or their messages wait in a socket.
//
//   - A goroutine that never blocks ticks at each beat. A late tick counts as half a beat, so a node whose ticks are all late still notices
//     a failure.
//   - Raft's follower timer does expire in a pause. The replica then asks for no pre-votes until its patience has run out.
//   - A connection between nodes ends after four waits of 750 ms without a byte. A pause uses up only one.
//
// # The detection of lost writes
//
// Each replica notes its last committed entry in the file commits, at every heartbeat and without a sync. It refuses a current leader in
// three cases:
//
//   - An append has another term at a committed index.
//   - A snapshot arrives, and one of the leader's last 64 terms began at or before that entry, although it is later.
//   - Another leader has committed entries in the same term.
//
// # The fetches of a cold replica
//
//   - A cold replica fetches no snapshot beyond its own committed entries, and keeps the snapshot's last entry. Raft still remembers the older
//     snapshot, and finds the term there.
//   - It fetches earlier if the state has shrunk, or if its disk or the memory for its log's index runs short. It then also asks for a new
//     snapshot.
//   - Nobody else reads its snapshot, so the scrub does so 15 s after the start, and at least daily. A damaged one is fetched again.
//
// # The proofs of bounded reads
//
// The replica fetches a proof (shard/consensus/freshness.go). It notes its own time t, asks the leader for a read index, and waits until it
// has applied that index.
//
// A read that arrives at time a is answered if t ≥ a - d. Otherwise it waits for the next proof, and goes to the leader after one second. A
// read that finds a proof older than d/2 starts the next fetch, so steady readers never wait. The bound holds for these reasons:
//
//   - A majority confirmed the leader after t, so the index covers every write acknowledged by t.
//   - A replica or leader that is cut off gets no new proof, and stops answering after d.
//   - The bound counts from the request's arrival, so a pause cannot break it.
//   - The larger of the monotonic and the wall-clock age counts. The first stops during a suspend, and the second can be set back.
//   - If a snapshot takes the state back, it needs a new proof.
//
// # The bounds on memory
//
// With --memory, whatever grows with the data has a bound:
//
// These are the bounds:
//
//   - records that a snapshot preserves: it runs at full speed, then each batch of entries waits up to a second.
//   - entries that Raft reads ahead: Raft gets long commands without their data.
//   - a large slot in a snapshot: it is measured first, then written and read in parts.
//   - incoming snapshots: one at a time.
//   - the copy of a long value in each snapshot that is being written: up to --memory 1GiB, a node writes one snapshot at a time.
//
// Decision 0009 has a test for each of them, and what else is surprising.
package consensus
