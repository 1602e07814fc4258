// Package op is Ringraft's vocabulary: the operations that clients send, the
// results they get, the errors they branch on, and one encoding for all of it.
//
// An operation is one file: its doc, its fields, its codec, its limits and what
// it does to a group's state. The table in table.go lists them all; the server,
// the protocol document and the fuzz targets go by it.
//
// A file's name begins with its family:
//
//	key         keys of any type: delete, expire, scan, conditions
//	string      strings, also long ones in pages
//	collection  hashes, sets, sorted sets, lists and streams
//	lock        locks, fencing and rate limits
//	queue       job queues
//	outbox      events that transactions emit
//	feed        the change feed
//	txn         transactions, in one group and over several
//	room        quotas, and what a full group accepts
//	rule        rules per prefix
//	backup      restores and the archive
//	image       whole keys, for import and undo
//	group       a group's own entries: sweep, settings, split, clock
//	cluster     operations on the cluster map, and status
//	state       what an operation may ask of a state
//	features    feature levels
//	codec       requests, results and entries
//
// The other files concern all families.
//
// The encoding is MessagePack. A request is the array
//
//	[epoch, level, bound, command]
//
// a command, which is an operation with its place in a session, the array
//
//	[session, sequence, acknowledged, operation]
//
// an operation the array
//
//	[code, field…]
//
// and a result the array described at [Result]. A log entry carries commands in the
// very bytes in which the client sent them, see [Entry].
package op
