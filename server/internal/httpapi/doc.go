// Package httpapi lets HTTP clients use the cluster. It translates requests into operations, and
// their results into answers.
//
// A path is a key. It is percent-decoded once, and not changed otherwise. Paths that start with /-/
// belong to the server. The table resources lists all of them: the server uses it for routing, for
// OPTIONS and 405, and for its own description in /-/openapi.json.
//
// Invariants:
//
//   - A write with an Idempotency-Key is applied once, however often it is sent (idempotency.go).
//   - The body, the results and the answer of a request count as its client's memory (memory.go).
package httpapi
