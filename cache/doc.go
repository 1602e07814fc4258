// Package cache is a typed cache in front of a database or another slow source. All processes share its values through a Ringraft cluster.
//
//	users, err := cache.New[User](ctx, c, cache.Config{Prefix: "user:", TTL: time.Hour})
//	…
//	u, err := users.Get(ctx, "42", func(ctx context.Context) (User, error) { return db.User(ctx, 42) })
//
// After you change a row, call [Cache.Delete] for its key.
//
// # Guarantees
//
//   - A key has one load at a time in the whole cluster. Other callers wait for it, in all processes. If it stores nothing, each process
//     that has waited loads for itself.
//   - A write or delete during a load wins, from any process and protocol. The loaded value is then not stored. Only callers that came
//     before the delete get it, and the next load begins after its end. With [Config].Near, a delete by another client takes effect when
//     its news arrives.
//   - A row is cached as missing only if its loader has said so of that row.
//   - If the cluster does not answer, [Cache.Get] calls the loader after [Config].Timeout, and from then on at once. Each process then
//     loads for itself, and stores nothing.
//   - [Cache.Set], [Cache.Delete] and [Cache.Clear] return an error unless the cluster has done them. The old value may then still be
//     served, so repeat the call.
//
// A loader may read any cache, with the context that it has got. If it would wait for a load that waits for it, it loads that key a second
// time. Rows that need each other give an error. If a Get returns [ErrNotFound] to a loader, and the loader returns that too, it is not
// cached: it may be about the other row.
//
// An invalidation that lists keys first, such as SCAN with DEL, does not find a key that is still being loaded.
//
// # Stored values
//
// A value is stored at Prefix+key, as its [Codec] has encoded it. So clients in other languages can read, write and delete it. A cached
// "not found" is the bytes "\x00ringraft:not-found". A value that the codec cannot decode is loaded again.
package cache
