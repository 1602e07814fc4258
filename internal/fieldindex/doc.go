// Package fieldindex tells a group's leader where to look for hashes with expiring fields.
//
// Each replica counts such hashes by slot, and remembers the keys of those that were written last. That takes bounded memory, and none in
// a group that has never had one. Neither snapshots nor digests have it, and no entry's result depends on it.
//
// # The schedule of removals
//
//   - A bit in a hash's root tells whether it has expiring fields. Each replica counts those hashes by slot, and remembers 256 KiB of the
//     keys that were written last (internal/fieldindex). Other keys cost nothing.
//   - The leader keeps each hash's first deadline in memory, and updates it from those keys. If it has missed some, as after an election,
//     it scans the slots with such hashes, about 160,000 records a second.
//   - A node's schedules have 4 MiB. Beyond that, it keeps the earliest deadlines, and scans again when they have passed. Removals are then
//     late.
//   - A Redis write that finds expired fields sends the event itself. A write by Go or HTTP that comes first removes them without it. So
//     does the leader if 64 fields are too large for a transaction.
//   - A leader without a Redis port removes no fields.
//
// See docs/decisions/0045-feed.md.
package fieldindex
