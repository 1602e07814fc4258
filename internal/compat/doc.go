// Package compat says what each feature level allows.
//
// Two releases serve one cluster during a rolling upgrade. The cluster map has a feature level, which all of its nodes understand. Code
// asks for a named fact of that level, and compares no numbers:
//
//	if compat.At(m.FeatureLevel).Elastic {
//
// A table, such as that of the operations or of the settings, has a level in each row. Its reader calls [Allows].
//
// Code that applies an entry must not read the map. It asks its state for the group's [Switches].
//
// # Invariants
//
//   - A fact holds from its level on. A released fact never changes its level.
//   - Each level constant of package op has a fact of the same name and level.
//   - A release adds at most one level. All new facts of that release share it.
//
// # The changes of each switch
//
// The sections below list what a switch changes in the results of entries.
//
// # Corrected
//
//   - All replicas remove records in the same order after a split, and copy the group's own records in the same order after a restore.
//     Without it, their digests can differ. So upgrade before you split or restore.
//   - The id of a new collection is a version of its slot. Without the fix, it comes from the client's seed, and two collections can get
//     the same one.
//   - XREADGROUP needs no room for a long backlog that it does not deliver.
//   - The limit of an answer counts the bytes in front of each element.
//   - HINCRBYFLOAT reads every sum that it has stored.
//   - PFCOUNT and XINFO STREAM FULL do not overflow.
//   - A pop of more than a million elements is put back if its node dies.
//   - A lock by SETNX is protected by its EXPIRE, even if others have used up the share of locks in between.
//   - A collection that has expired does not come back when a transaction locks its key.
//
// # Routine
//
//   - Writes that empty a full group may exceed its limit, and pending writes evict nothing.
//   - A group's rules can name its shares of the quotas.
//   - A write can log an absolute deadline beside its time to live, so PXAT stays exact however long the commit takes.
//   - A hash whose fields all expire has two deadlines in its root: its own, and that of its last field. An older hash gets them at its
//     next write.
//   - Trimming a stream with ~ ends blocks at 4 KiB, and HEXPIRETIME rounds up.
//
// # Compact
//
//   - New small hashes, sets, sorted sets and lists are inline. Large ones get short inner pages.
//   - A string over 64 KiB that is written in parts is stored in pages, and can have 64 MiB.
//   - Neighbours in a series that write to one collection are a batch.
//   - The operation flush marks keys.
//   - The records of a restore stay in the log. Expired collections are restored with their roots, so their pages are removed too.
//   - After a split, each half lowers its limit by the records that it removes.
//   - The records that an election or a split stores evict nothing.
//   - An expired or flushed key is removed before the keyspace events of its next value.
//
// # SafeEviction
//
//   - The default policy evicts keys with a TTL first.
//   - The allkeys policies and noeviction accept locks beyond their share.
//   - Under an allkeys policy, a large write to a collection needs room only for its arguments.
//   - An increment of a key with a TTL ends its lock and its stickiness.
//   - SET KEEPTTL over a collection stores an unprotected string.
//   - A hash that ends with its last field adds hexpired to the feed.
//
// # Tenants
//
//   - A flush leaves the quotas of other databases in force.
//   - A stat in a transaction counts the pages of a collection.
//
// # LenientLocks
//
//   - No policy refuses a lock, and allkeys policies evict cached NX values in the usual order.
//   - A touch also moves a young record.
//   - OOM errors name the policy and the remedy.
//
// See docs/decisions/0035-feature-levels.md.
package compat
