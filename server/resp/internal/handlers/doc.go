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
package handlers
