// Package bench puts a load on a store of keys, and measures it. The store is a Ringraft cluster,
// through the Go client or plain connections, or any server that speaks RESP.
//
// In a closed loop, every caller sends its next request when the last one is answered. In an open
// loop, requests are due at a fixed rate, and latency counts from the time when a request was due.
// So an open loop also shows the requests that were delayed because the store stood still.
//
// The load shares the machine with what it measures, so it must be cheap: one goroutine per caller,
// no memory per request, and a histogram per processor.
package bench
