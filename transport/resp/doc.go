// Package resp lets Redis clients use the cluster, with versions 2 and 3 of the Redis protocol. It stores no data.
//
// This package has connections, pipelines, blocking, and the commands about servers and connections. The commands on data are in
// internal/command, and internal/exec runs them.
//
// A connection sees its own writes, and never an older state than before. Answers have the order of the commands, and so have the effects
// of writes, see batch.go.
package resp
