// Package collection has the commands of Redis that change or read one hash, set, sorted set, list or stream, or the bits of a
// string. They are functions of a tree or string, and their arguments: no clock, no chance, no configuration. So each replica does
// them in its own memory, and a command is one entry of the log, however many elements there are.
//
//	verb.go     what a command is, and the table of all; call.go what it gets and answers
//	types.go    a Go type for each data type. Each wraps the [Call], which keeps only the methods that they share
//	hash.go     hashes; fieldend.go the deadlines of their fields
//	set.go      sets; order.go the order of small hashes and sets
//	sorted.go   sorted sets; ranges.go what ZRANGE and its relatives ask for
//	list.go     lists
//	inline.go   small collections without pairs: inlinesorted.go, inlinelist.go; cell.go their encoding, expand.go their end
//	stream.go   streams: streamadd.go XADD, streamread.go XRANGE and XREAD, trim.go what removes old entries
//	            fieldnames.go stores the field names of entries once
//	group.go    consumer groups: consumer.go consumers, readgroup.go XREADGROUP, pending.go and claim.go what is not acknowledged
//	            references.go removes entries with regard to the groups
//	queue.go    queues: job.go jobs, queuework.go push, claim and settle, queueschedule.go schedules
//	contents.go pages of any collection; scan.go those of HSCAN, SSCAN and ZSCAN
//	nested.go   answers with lists in lists
//	bitmap.go   bits of strings; bitfield.go numbers among them; hyperloglog.go strings that count different elements
//
// The first byte of a pair's key in the tree says what the pair is:
//
//	hash        f hash-of-field field -> value; see also fieldend.go
//	set         m hash-of-member member -> nothing
//	sorted set  m hash-of-member member -> score, and s score member -> nothing
//	list        e position -> element
//	stream      see stream.go
//
// The hashes give hashes and sets an order in which a scan can go on from a number.
//
// # The rules of queues
//
//   - Jobs are sorted by state, so a claim takes the first ones, however long the queue is.
//   - There is no timer. Each claim first handles a limited number of expired leases and delays.
//   - Each claim gets a token, and only the latest token can settle the job. A late worker still succeeds if nobody has claimed the job
//     since.
//   - settle can be part of a transaction, so a job's effects in Ringraft happen exactly once.
//   - A job's number is its push time in µs, or the last number plus one. Numbers never repeat, so they are good idempotency keys.
//   - Jobs with the same order key wait until the first is done or dead.
//   - claim and settle work even in a full group, because workers make room.
//   - The client batches concurrent calls. That saves most of a job's CPU cost (BenchmarkQueue).
//
// # The reuse of memory
//
// Commands run in a workspace (op.Workspace). It has the open tree with a copy of its root, the call, and up to 64 KiB for changed pages.
// Each state machine has one, and so has each reader. The executor takes one from a pool, and keeps copies of the changed pages. Rehearsals
// of transactions allocate their pages.
//
// A record that only gets another value is counted once, by its change in size. It still passes the gate. Such a page needs no search for
// room either, unless it is large or its group is full.
//
// The digest remembers the hashes of the last 256 stored values. So a busy page is hashed once per change.
//
// Pipelined reads are rendered from the pages, without an encoded result in between. So are most commands of scripts and MULTI.
//
// None of this needs a feature level. TestCommandsKeepTheirPagesAndVersions pins the digests and results of a long log.
//
// # The end of the inline format
//
// An element of over 64 bytes also ends the format, and so does a write with over 1,024 arguments. The collection then becomes a tree, and
// stays one. A write asks for the room for that in advance. A removal never makes a tree.
//
// Cursors stay valid across this change. A scan from cursor 0 returns an inline collection at once. Other cursors and any|page read a
// temporary tree. The elements of a list keep their positions, so LREM leaves a gap of one byte.
//
// # The rules of batches
//
//   - Each change has a version and an event of its own, because client tracking knows a client's writes by their versions. Only the last
//     version is stored.
//   - A full group evicts at the end of the batch.
//   - A batch ends after 256 KiB of changed pages. A group keeps that memory, and counts it.
//   - A command runs alone if it fails, finds no room, or creates or removes the collection.
//   - Queues, keys under a quota and roots of over 16 KiB have no batches.
//
// TestBatchesKeepTheirVersions pins these rules, since replicas must agree on them.
//
// In a large hash, set or sorted set, a batch first walks down the tree for 16 commands at once. So their cache misses overlap. That
// changes no result.
//
// # Collections as records
//
//   - Every change also writes the record at the key, so WATCH, transactions and fresh reads work as for values.
//   - The id is a version of the slot, so two collections never share pages.
//   - Hash fields are ordered by their hash, so an HSCAN cursor works at any node.
//   - By default, collections are not evicted, even with a TTL, because job libraries must not lose jobs. A counter without a TTL is
//     protected too if a script changes it together with a collection. BullMQ numbers its jobs this way.
//   - A delete removes the key at once, and the pages gradually. Reads skip expired fields, and later writes remove them.
//   - While a transaction has locked a collection, its expiry is postponed. Otherwise it could return with pages missing.
//
// # The order of small collections
//
// An inline collection is stored in that order. In a small tree, the root record has the order as a list of ranks, two bytes for each
// element (collection/order.go). Pages and lookups do not depend on it. A collection loses the list when it grows beyond Redis's default:
// 512 fields, or 128 members.
//
// Sets of up to 512 integers are sorted when they are read.
//
// A scan returns a small collection at once, in its order, if no element is longer than 64 bytes.
//
// The group setting LikeRedis turns this on, at feature level 41. So all replicas start at the same entry, and old entries keep their
// results. Reads outside the log do not wait for it. The setting has two more fixes:
//
//   - Lexical ranges find all members of a sorted set whose scores rise with their names.
//   - BITCOUNT is 0 if both positions are negative, and in the wrong order.
package collection
