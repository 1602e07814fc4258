// Package cacheaside has what package cache shares with Client.GetOrLoad and Client.Near. It works on bytes and whole keys.
//
// A caller first reads a key, through a [Sender] or from a [Near] cache. If the key is missing, it asks [Loads].
//
// # The states of a key
//
// In one process, a key has one call for callers to join. The first caller starts it, and later ones join it. The calls that begin together are a flight.
//
//	state     waits for                       next
//	idle      a caller                        queued
//	queued    a slot of the [Limit]           claiming. idle if all callers have left
//	claiming  the key's load lease            loading. watching if another process has the lease, or the key has a value
//	watching  the other process               idle, with its value, its shared result or none
//	loading   the source. The lease is        storing. A write or delete outdates the lease, and changes no state
//	          renewed meanwhile
//	storing   the write, or the release       idle, with a row or an error
//
// A call loads without a lease if the cluster is down or full, or if a caller has waited long enough for other processes (patience.go).
//
// A caller takes the result of its call, or it joins the next call (request.go). It does that if the call has no result, if the result may be
// older than the caller, or if it is the error of other keys or of another caller's context.
//
// Two kinds of calls run beside the key's own one, and store nothing. One is for a source that would wait for itself (nesting.go). The other
// is for callers whom a batch has failed, while the next batch has their key.
//
// # Invariant
//
// No caller gets a value that a delete had outdated before the caller came. Each caller has an [Arrival], and each result has a later or
// earlier proof: the start of its source, or the start of a request that found its lease intact. A caller takes only a result with a later
// proof, or the shared result of a lease that began after a later [sighting]. All proofs of the next call are later.
//
// See docs/decisions/0123-cache-aside.md.
package cacheaside
