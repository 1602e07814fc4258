// Package workload has clients that record their answers, and the checks that these answers must pass. Simulations and tests of
// processes use the same workloads.
//
// A [Workload] has three phases (workload.go):
//
//  1. Many clients call Step during the faults, each with its own [Caller].
//  2. Settle reads the final state, after the cluster has recovered.
//  3. Verdict checks the answers, outside of fake time.
//
// [All] returns one workload of each kind. Those in objects.go keep a [History], and Porcupine searches it for a linearizable order
// (model_cell.go, model_txn.go). Those in sets.go and levels.go check rules of their own.
//
// The other files each check one feature through the Go client: locks, jobs, sagas, the outbox, tickets, backups and the archive.
//
// # Invariants
//
//   - A workload starts no node, and injects no fault.
//   - Each operation has an [Outcome]. A refused one must have no effect. An unknown one may take effect once, at any later time.
//   - A search that ends without a verdict fails the test.
package workload
