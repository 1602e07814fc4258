// Package recency tells when the bytes of a group were last used, so that the meta leader can compare groups.
//
//	a write or a touch ─▶ the Tracker of its rule ─▶ a Report in the leader's status ─▶ Newest ─▶ loans
//
// Each group evicts by its own order of use, and the stamps of two groups cannot be compared. Times can. A record has no room for one, so a
// Tracker divides the stamps into a few periods, and counts the bytes in each.
//
// Nothing here is in a snapshot or a digest, and no entry depends on it. So the records of a snapshot are undated until their next use, and
// so are all records after a change of the rules.
//
// See docs/decisions/0096-memory-of-nodes.md.
package recency
