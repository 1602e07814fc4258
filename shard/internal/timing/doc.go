// Package timing has the periods and timeouts that several parts of a node must agree on. Package consensus has those of reads, writes
// and calls. A duration that only one mechanism uses stays in its package.
package timing
