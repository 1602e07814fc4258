// Package redisload has the checked workloads for Redis clients. Simulations and tests of processes use the same ones.
//
//   - A [Journal] checks scripts, transactions and pipelines (journal.go).
//   - A [SharedCrowd] lets many callers share each connection (shared.go). Call Join, inject faults, and call Stop. CheckData and
//     CheckHistories then find lost writes, and replies that reached the wrong caller.
//   - [Jobs] counts how often each job of a queue was done.
//
// # Invariants
//
//   - The test supplies the connections and the faults.
//   - An error does not prove that a write had no effect. [ReplyOutcome] tells which errors do.
package redisload
