// Package httpapi lets HTTP clients use the cluster. It translates requests into operations, and
// their results into answers.
//
// A path is a key. It is percent-decoded once, and not changed otherwise. Paths that start with /-/
// belong to the server. The table resources lists all of them: the server uses it for routing, for
// OPTIONS and 405, and for its own description in /-/openapi.json.
//
// # The special cases of idempotency keys
//
// Each case has this result:
//
//   - The request did nothing, as with 412 or 503: The claim is removed. It stays after 504, or if the node dies.
//   - The same node is still working on the key: 409.
//   - These records fill a tenth of the group: 507.
//   - The answer exceeds 16 KiB: 413.
//   - The transaction spans groups: Results are stored after the commit. If they are too large or the node dies, a repeat reports success
//     without them.
//   - FLUSHALL: The records stay for one more minute, for repeats in flight.
//
// # The records of media types
//
// A media type is in an attached record, written in the same entry as the value. An attached record has a key with a reserved prefix and a slot
// number, so it can be in the slot of any key. Scans skip it. Limits, digests and snapshots include it.
//
//   - The record is named by the SHA-256 of the value's key.
//   - It has a checksum of the value. If another front changes the value, the type no longer applies.
//   - The type of a protected value is only sticky, so that an orphaned type can be evicted.
//   - Any writer can choose a type such as text/html. So responses are sandboxed, and a stored page cannot call the API with its reader's
//     login.
//   - export and import carry types.
package httpapi
