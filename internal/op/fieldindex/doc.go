// Package fieldindex tells a group's leader where to look for hashes with expiring fields.
//
// Each replica counts such hashes by slot, and remembers the keys of those that were written last. That takes bounded memory, and none in
// a group that has never had one. Neither snapshots nor digests have it, and no entry's result depends on it.
//
// See docs/decisions/0045-feed.md.
package fieldindex
