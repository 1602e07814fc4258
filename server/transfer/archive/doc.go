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
package archive
