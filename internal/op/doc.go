// Package op is Ringraft's vocabulary: results, errors, records, slots, the states that operations see, and one encoding for all of it. It
// also has the operations on keys. The other subjects are packages above it:
//
//	lockop     locks, fencing and rate limits
//	outboxop   events that transactions emit
//	txnop      transactions and series
//	groupop    a group's own entries: sweep, settings, split, clock, restore
//	clusterop  operations on the cluster map, and status
//	opcodec    decodes them all
//
// An operation is one file: its doc, its fields, its codec, its limits and what it does to a group's state. The table in table.go has a
// row for each one. The server, the protocol document and the fuzz targets go by it.
//
// A file's name here begins with its family:
//
//	key         keys of any type: delete, expire, scan, conditions
//	string      strings, also long ones in pages
//	collection  hashes, sets, sorted sets, lists and streams
//	queue       job queues
//	load        load leases
//	image       whole keys, for import and undo
//	feed        the change feed
//	txn         what a state keeps of transactions, and their rehearsal
//	room        quotas, and what a full group accepts
//	state       what an operation may ask of a state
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
