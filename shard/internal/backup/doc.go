// Package backup captures or replaces the state of all groups at one instant. The file formats are in internal/transfer.
//
//   - A backup: the [Coordinator] on any node pauses all groups (save.go). The [Source] at each leader captures its state (source.go,
//     pause.go). Package copies keeps it for the client.
//   - A restore: the [Restorer] writes its start and its end into the cluster map. Each replica's [RestoreWatch] follows (restore.go).
//   - The archive: [Archive] gives the archiver the logs (archivelog.go), and restore points (archive.go). These take the steps of a backup.
//
// save.go and restore.go begin with their steps.
//
// # Invariants
//
//   - A pause ends by itself after pauseLimit. If it ends before the capture, the backup is discarded.
//   - A backup has all of a transaction over several groups, or nothing of it.
//   - A pause and a handover never overlap. The handover wins.
//   - Only the cluster map decides whether a restore has happened.
//
// # The steps of a backup and a restore
//
// Save (shard/internal/backup/save.go):
//
//  1. Each leader confirms that it can be copied. So a group that is down pauses no other one.
//  2. Each leader makes new writes wait, and finishes those in flight. When all have answered, no group is changing: that is the instant.
//  3. Each leader finishes its parts of the transactions that were committed by then. It captures its state, resumes writes, and confirms
//     that it has led all along.
//
// A transaction that is not committed has changed no record. So a backup has all of a transaction or nothing, and waits for none.
//
// A pause ends by itself after 1.5 s, well before a transaction would time out. Then the backup starts again, until --timeout. Nodes keep
// the copies for an hour, and an interrupted download can resume.
//
// Restore (shard/internal/backup/restore.go) replaces all records at one instant:
//
//  1. The cluster map gets the restore's id, which postpones splits.
//  2. The client checks the file, and sends it slot by slot. Each group builds a second state, as long as both fit into its limit.
//  3. Open transactions end, and all groups stop serving. This entry also stops reads under a lease.
//  4. The map marks the restore as done. This is the commit point: after an earlier failure, the old records stay.
//  5. Each group switches to the new state. If it has none, it drops the old one, and reads the records from its log again.
//
// So a group takes no snapshot during a restore, and its digest has only the size of the new records (raftfsm/refills.go). Below feature
// level 48, both states are always in memory and in snapshots.
//
// Each record must fit into one message, but an inner page with several very long members may not. The client then rebuilds the inner pages
// of that collection, with one long key in each (op/collection_widepages.go).
//
// See docs/decisions/0047-backups.md and 0103-archive.md.
package backup
