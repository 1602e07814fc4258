// Package cacheaside has what package cache shares with Client.GetOrLoad and Client.Near. It works on bytes and whole keys.
//
// A caller first reads a key, from the [Cluster] or from a [Near] cache. If the key is missing, it asks [Loads]:
//
//  1. The first caller of a key in this process starts a flight, and later ones join it.
//  2. The flight claims the key's load lease. If another process has that, the flight waits for its value.
//  3. Otherwise it calls the source, renews the lease meanwhile, and stores the value if the lease still holds.
//
// Any write or delete of the key ends the lease, so an outdated value is never stored.
//
// # Invariant
//
// No caller gets a value that a delete had outdated before the caller came. Each caller has an [Arrival], and each result has a later or
// earlier proof: the start of its source, or the start of a request that found its lease intact. A caller takes only a result with a later
// proof. Otherwise it joins the next flight, whose proofs are all later.
//
// See docs/decisions/0123-cache-aside.md.
package cacheaside
