// Package loadgen puts a load on a [Store] of keys, and measures it. "ringraft bench" and the comparison with other systems share it,
// so their figures mean the same.
//
// In a closed loop, every caller sends its next request when the last one is answered. In an open
// loop, requests are due at a fixed rate, and latency counts from the time when a request was due.
// So an open loop also shows the requests that were delayed because the store stood still.
//
// # Invariants
//
//   - A request that was sent is never called off, so each write has an outcome.
//   - Each caller draws the same requests in every run.
//
// The load shares the machine with what it measures, so it must be cheap: one goroutine per caller,
// no memory per request, and a histogram per processor.
package loadgen
