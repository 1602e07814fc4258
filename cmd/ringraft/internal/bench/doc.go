// Package bench has the stores that "ringraft bench" measures with package loadgen, and prints the results. A store is a Ringraft
// cluster, through the Go client or plain connections, or any server that speaks RESP.
//
// # Invariants
//
//   - A write that may have happened counts as unknown, never as an error.
//   - A connection that has failed is closed, so no request gets the answer of another one.
package bench
