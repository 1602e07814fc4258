// Package resp lets Redis clients use the cluster, with versions 2 and 3 of the Redis protocol. It stores no data.
//
// This package has the listener, the life of a connection, and the table of commands. To follow a command, begin with
// the documentation of internal/pipeline. The main packages below internal are:
//
//	pipeline   batches, commits and the reply queue
//	session    what a connection has chosen: user, database, protocol, MULTI, WATCH
//	command    the commands on data
//	handlers   those that need their connection: blocking pops, MGET, SCAN, FLUSHALL, locks
//	exec       the executor, which runs commands as a transaction
//	admin      INFO, CONFIG, ACL, CLIENT and the statistics of commands
//	functions  the libraries of FUNCTION
//	keyevents  keyspace events
//	failover   sends clients away when the role of the node changes
//	wire       the protocol
//
// Invariants:
//
//   - Each command has one row, in package command or here. table.go joins them.
//   - Only one goroutine at a time reads the commands of a connection, and their replies leave in that order.
package resp
