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
// See docs/decisions/0041-fresh-reads-from-memory.md.
package reads
