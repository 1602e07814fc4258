// Package backup captures or replaces the state of all groups at one instant. The file formats are in server/transfer.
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
// See docs/decisions/0047-backups.md and 0103-archive.md.
package backup
