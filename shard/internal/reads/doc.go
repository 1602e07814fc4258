// Package reads answers reads at each read level. A node has one [Reader], and a [Replica] for each of its replicas.
//
// A read at level Fresh, the default, takes the first way that works:
//
//  1. The replica here has a lease. It leads, or has applied each received entry that may change the key. It answers from memory (fresh.go).
//     [Reader.LookUp] does that for a whole pipeline (burst.go).
//  2. This node leads. It asks a majority whether it still does, and then answers (levels.go).
//  3. All waiting reads of the group go to the leader in one call (remote.go). The leader answers them, unless the replica here is as far
//     as its own (latest.go).
//
// Redis pipelines try package readbatch first, if a group has no replica here (batches.go).
//
// Weaker levels need no lease (levels.go). A read may wait for a transaction (unfinished.go), or for a change (wait.go, arrivals.go).
// It reports keys that would be evicted soon (touches.go). Scripts and transactions read through executor.go.
//
// A follower without readers learns of commits late, and its first reader makes up for that (audience.go).
//
// Package consensus grants the leases and confirms the leader.
//
// # Invariants
//
//   - A read at level Linearizable or Fresh shows every write that was acknowledged before it began.
//   - Such a read never shows only a part of a transaction over several groups.
//   - A replica notes the marks of an entry before it stores the entry, and so before any client has its reply.
//   - A replier must not keep the memory of a result, because the next read reuses it.
//   - Waiting reads are bounded in number and time.
//
// # Reads under a lease
//
// A leader's reads need no marks. It tells followers only of the commits that it has applied, so no replica shows more than it does. A key
// with a write in flight is therefore read at once. If the key is locked, the read waits for the transaction, and asks no majority. A write
// that changes nothing still waits for the marks: a DEL must not miss a key that an entry in flight prolongs.
//
// A burst of reads shows one instant, also across groups. It first locks the states of its groups, and then looks at leases and marks.
//
// A leader's own lease delays no write. So a node renews the leases of all groups that it leads for 1.5 s after each read or write, about
// 22 times a second. It asks only the voters that formed the last majority, and the others if these refuse or take over 10 ms. A follower
// asks for a lease only after two reads within 100 ms. The Go client asks the leader first, so its reads do not slow writes. Expiry is
// judged by the leader's time as of the last lease.
//
// # Reads of hot keys
//
//   - If a key got a twentieth of a node's reads in the last second, answers to get mark it as hot. Pinned keys are always hot.
//   - For the next 10 s, the client reads that key from random nodes, within Config.Zone if set.
//   - A node without a replica sends one request for all identical waiting reads (shard/internal/reads/remote.go). They all arrived before
//     that request, so its answer is fresh for each. Nothing is cached.
//
// See docs/decisions/0041-fresh-reads-from-memory.md.
package reads
