// Package archive reads, writes and prunes the archive of a cluster. Package archiver fills it. See docs/decisions/0103-archive.md.
//
// An archive has, for each group, snapshots (bases) and ranges of committed entries (segments). A timeline is an unbroken piece of
// a group's log. A point names an index of each group at one instant. To restore an instant, a reader loads a base into a state
// machine, and applies entries.
//
// Invariants:
//   - Objects never change. Segments of a timeline may overlap, and then have the same entries.
//   - A timeline's first object is a base. A point is written after all that it needs, and deleted before.
//   - The note of a flush is written before its segment.
//   - The names alone tell which times can be restored, so that needs no key.
//   - The archives of every release stay readable. A newer format is refused.
//
// # The objects in the store
//
// Each object has this content:
//
//   - ringraft-archive.json: the format, the cluster's id, and when the archive began.
//   - bases/GROUP/TIMELINE/INDEX-TIME-FINGERPRINT: a snapshot.
//   - log/GROUP/TIMELINE/INDEX-TIME-FINGERPRINT-AFTER-BYTES-SOLE: a segment: the entries behind AFTER up to INDEX, and the digest there.
//   - points/TIME-GROUPS-REASON: an index and a digest of each group, at one instant.
//   - configs/TIME: users, settings, rules, and the groups of the slots.
//   - eras/TIME_LOG_WALL: nothing. The name has the offsets of the clocks from that time on.
//   - flushes/TIME-GROUP-TIMELINE-INDEX-DATABASES-KEYBYKEY-COUNTS: nothing. The name tells of a flush in the log.
//   - clusters/ID: nothing. The folder cluster-ID/ has the archive of a later cluster.
//
// # How readers find flushes
//
// A point can be lost, so flushes are found by the log. The uploader stores a note for each flush operation before its segment. A flush
// that deletes key by key first logs note-flush in each group. Replicas count the keys when they apply these. A count is missing if a node
// has loaded a later snapshot before the upload.
//
// The reader joins the notes of the same databases within 10 s into one flush. If the counts cannot tell whether that removed keys of the
// scope, it replays the state before it, for up to four flushes.
//
// The state before a flush depends on the cluster:
//
//   - one group: all commands up to the flush itself.
//   - several groups: the point of the flush.
//   - several groups, and the flush has no point: each group just before its own part. That is not one instant, and the command says so.
//
// Release 1.2 wrote only points. The reader then looks for the databases in the log behind the point.
package archive
