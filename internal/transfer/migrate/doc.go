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
// # The replay of commands
//
// Only keys that commands use are replayed. The first pass over an append-only file puts all arguments into a Bloom filter, except those of
// a plain SET or DEL. Other keys go through the loader, with their real deadlines. A file with FLUSHALL, FLUSHDB, SORT or scripts is
// replayed whole.
//
// The first load replays without the journal, since it starts again after a crash. It sends plain pipelines over four connections. All
// commands on a key use the same one, and a second filter sends the keys of multi-key commands to the first. A batch with a script, a flush
// or a blocking command runs as a transaction, after all earlier commands. The replay gets a time limit of 10 s plus 50 times the check of
// the files, and holds only the deadlines before that. After any error, or beyond the limit, it deletes its keys and starts again with the
// journal.
//
// # The streams of several sources
//
// Each key belongs to one stream. A source owns its databases, and a master of Redis Cluster owns its slots. A command that would leave
// this scope is not applied. So streams need no common order, and a flush or a second copy deletes only its own keys.
//
// Each stream has its own hash. The main hash lists the streams, and sums up their state. A single source is a list of one. Release 1.1
// kept the offset in the main hash, and follow converts that when it resumes. All streams end together, so a refused finish leaves all of
// them running.
//
// A resharding makes follow copy the Redis Cluster again. A migrating key is a RESTORE in one stream and a DEL in another, in no known
// order. Three checks detect it: each key against its stream's slots, CLUSTER NODES each second, and all masters' slots after the streams
// have ended.
//
// Several streams do not replay FUNCTION. One source's FUNCTION FLUSH would delete the libraries of all. The cluster gets the union of
// their libraries instead. A conflict only holds up finish, since masters differ while a new version is loaded.
//
// See docs/decisions/0094-migration.md.
package migrate
