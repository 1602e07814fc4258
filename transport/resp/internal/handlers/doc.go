// Package handlers runs the Redis commands on data that need their connection: they wait, or ask each group by itself.
//
// Most commands on data need only their row in package command. The rows of these commands, in datacommands.go of package resp, also name a
// [Handler]. The pipeline calls it if the command has no commit to share:
//
//	pipeline → Handler → operations or a transaction, for the [Client] → reply
//
// Each file explains its commands:
//
//	manyreads.go  MGET and EXISTS; manykeys.go DEL
//	scan.go       SCAN, KEYS, RANDOMKEY and DBSIZE; scope.go the keys that they cover at each port
//	flush.go      FLUSHALL and FLUSHDB
//	blocking.go   the wait of a blocked client; pops.go BLPOP and its relatives; streams.go XREAD and XREADGROUP
//	locks.go      RR.LOCK and its relatives
//	object.go     OBJECT and MEMORY USAGE
//
// # Invariants
//
//   - The arity and the user's rights are checked before a handler runs, and its keys have the prefix of their database.
//   - Reads of values pass their results to the pipeline, so that CLIENT TRACKING sees them.
//   - A handler waits for other clients only within Pipeline.Block, which first sends the earlier replies. Package failover can end the wait.
//   - A blocked client withdraws from pushers before it pops, so it is served once.
//   - Gathered keys and values count for the connection's memory, until the handler returns.
//
// The tests are in package resp, because they speak to a server.
//
// # The counting of keys
//
// DBSIZE counts the node's own replicas, at the connection's read level. Without a lease, or at linearizable, it asks the other nodes once.
// For a group without a replica on the node, it uses a status that is at most 100 ms old and includes the connection's own writes. INFO
// keyspace needs no lease, and takes other groups from the roster. So it can lack other clients' writes of the last second.
//
// If a group's leader does not answer, DBSIZE reads from that group at the connection's level, and counts again. So it waits for an
// election, and fails if that read fails. Monitoring needs INFO during an outage, so INFO leaves out a remote group without a majority, and
// asks nobody about it.
//
// # The serving of blocked clients
//
// Blocked clients queue per key and node. Only the first one tries to pop after a change.
//
// The first 32 queues of a group each follow their key in the feed, so other writes cause no messages. Further queues share one read of all
// the group's changes. Reads that wait at another node, also for locks and watches, take no place among its 1,024 forwarded requests.
//
// A node checks twice a second whether a blocked client has left, and before it gives it an element. It makes at most 2,000 periodic checks
// a second, so with 10,000 clients each is checked every 5 s.
//
// If BLPOP waited for the push to commit before it pops, the client would wait for two commits in a row. So a push serves the blocked
// clients of its own node in its own transaction. Each pop runs with the rights of its client.
//
// For a push through another node, the waiter's node sends the pop as soon as its replica receives an entry that may add to the key
// (shard/internal/reads/arrivals.go). The push is already in the leader's log, so the pop comes after it, and both go to disk together.
//
// If the push never commits, or another client is faster, the pop finds nothing and the client keeps waiting. If the entry exceeds 64 KiB,
// or the node has no replica, the node pops after the commit.
//
// # The cursors of scans
//
//   - A SCAN cursor is a slot and a hash, so nodes keep no state for a scan. Within a large slot, the node seeks to that hash in the
//     replica's table (keyspace/rank.go).
//   - A scan asks all groups for their read index at once, and then reads its pages at level session. That takes one round trip, or none
//     under a lease. A node without a replica of a group needs one for each page.
package handlers
