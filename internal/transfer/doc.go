// Package transfer has what all ways into a cluster and out of it share: import, export, migration, restore, undo and the first load.
//
//	source → keys → one check (limits, room, quotas) → one loader → cluster
//
// A [Key] is the unit. [Check] knows the limits, and [Demand] the room. The [Loader] stores keys, and [Evictions] counts and names
// what that displaces. On the way out, a [Slot] or a [Collection] gives the keys back. The folders below have the formats and the tools.
//
// Invariants:
//
//   - A key is carried whole, or the error names it. That also holds for a type that a format does not know.
//   - Writes to one key happen in the order in which they were added.
//   - A write is repeated only if its last attempt can no longer happen.
//
// # The phases of an undo
//
//  1. Deletions, and strings and hashes that do not grow.
//  2. Other strings and hashes, such as the data of jobs.
//  3. Lists, sets, sorted sets and streams, whose elements may name those.
//
// A worker moves jobs between the keys of step 3, and a later write would lose them there. So keys that are equal up to their last colon
// share a transaction, also across groups. Such a family has up to 256 keys and 12 MiB, and no key over 4 MiB. A plan has up to 262,144
// families, with about a million keys. Other keys are written before the families, or after them if they are sorted sets. A transaction
// that finds no room is halved.
//
// # The memory of an undo
//
//   - The free memory is measured once, at the start. An eighth stays free, an eighth is for mapped pages, and the heap has the rest.
//   - The cache reports each access to a key, so pages are unmapped in time on a busy machine, too. A timer covers reads outside the cache.
//   - Tables and lists stay on the heap. Their accesses are random, so a disk would take hours.
//   - Entries are unpacked one by one. The plan refers to the records of one slot, and copies one key at a time.
//   - Each large allocation is announced, and refused if it does not fit.
//   - The replayed state is freed before the first write, because the node then grows.
//
// Summaries and images wait in another temporary file. Both are unlinked and unencrypted. If their directory is in memory, they count as
// memory.
//
// # Batches and images
//
// A batch is one transaction in one group, of up to 2,000 writes or 1 MiB. Each key has its own deadline. A refused batch is halved until
// one key is to blame. After a lost reply, the loader asks for the outcome, and sends nothing else to those keys meanwhile.
//
// An undo gives the loader prepared batches, since its plan decides which keys change together, also across groups. They share the
// timeouts, the retries and the bound of bytes with other batches. Programs use the keys meanwhile, so three rules differ:
//
//   - A prepared batch is halved only if it finds no room.
//   - It is never sent again after an outcome that stays unknown. That could overwrite a later write.
//   - The lock of a Redis client stays. The caller gets the result of each key.
//
// A collection goes as an image if possible: the tool builds its pages, and the nodes only store them. Images need an administrator and
// feature level 49. Other users, older clusters and the later parts of a large key use commands. An image spares the lock of a Redis
// client, so the loader deletes such a key and sends the image again.
//
// A long or sparse string goes in pieces, without its zeros. It is stored in pages, so a bitmap takes the room that it had.
//
// # The reading of evicted names
//
//   - A load that may not evict reads the feed of evictions only after the count has risen.
//   - A load that may evict reads it after each batch, so it cannot outrun the feed. That is one small read per batch.
//   - Only a user who may read all keys gets names. No name is in a status, a metric or a journal.
//   - If the feed has lost names, the tool says so, and takes the count from the status.
//
// # How an undo stores images
//
// replace stores an image in one step, under a new version. The group decides these cases with the write:
//
//   - The lock of a Redis client stays.
//   - With --missing-only or --into-db, an existing key stays.
//   - An image past its deadline removes the key.
//   - A stream keeps the last id of the live stream, if that is higher.
//
// An image of over 4 MiB is first sent by upload, in pieces of 1 MiB. After a failure, the sender removes them. Otherwise a repeat
// overwrites them, or they expire after ten minutes.
//
// # The conversion of slots
//
//   - Pages, media types and undelivered elements follow their key. Locks, limits and queues follow their name.
//   - Each collection gets a new id. Equal versions in a slot are raised until they differ.
//   - Each slot continues above the highest version of any old slot. A released lock has no record that would tell its new slot.
//   - Outboxes do not move: an event's id and a consumer's position are numbers of one slot.
//   - Stored HTTP responses do not move: they do not record the key that chose their slot.
//
// See docs/decisions/0110-transfers.md.
package transfer
