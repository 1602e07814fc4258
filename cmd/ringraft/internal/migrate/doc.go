// Package migrate moves data between Redis and a cluster: it imports files, follows servers, compares, and copies back.
//
// Invariants:
//
//   - Each batch of commands commits together with a record of its progress. So it happens exactly once.
//   - A loader writes only as long as no other process has claimed its journal.
//   - Each key belongs to one source or shard, and only its stream changes or deletes it.
//   - While commands are replayed, no key expires in the cluster: a later command may extend it.
//   - Whatever cannot be stored ends the work with an error that names the key or the offset.
//   - Nothing is deleted before the whole input is checked, and each deletion is announced.
//   - Only [Back] writes to Redis.
//
// See docs/decisions/0094-migration.md.
package migrate
