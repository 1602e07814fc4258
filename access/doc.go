// Package access knows users: how they prove who they are, and what they may do.
//
// The cluster map has the users. Each node keeps them in a [Directory], which gives connections a
// [User]. What that one may do changes at once with the cluster map. As long as the cluster has no users,
// everybody may do everything.
//
// Package op decides with this which right an operation needs.
//
// # The rules for users
//
//   - Users are in the cluster map, so nodes know them even without a majority. Clients never get that part. A change returns when all
//     reachable nodes have it.
//   - A change names the user as it was read, and begins again if it has changed since. So it undoes no concurrent change.
//   - There are up to 10,000, in 6 MiB, so that a backup holds them. A change sends one user, but each node saves its whole map.
//   - The first user turns access control on. There is always an administrator.
//   - Rights are key prefixes for reading or writing, and the abilities scan, script, protect and admin.
//   - One function, op.Forbids, decides for all fronts. Unknown operations need admin. Redis commands are also checked on arrival, because
//     several connections can share a transaction.
//   - Secrets have 256 random bits, and are stored as SHA-256. A user has two, for rotation. Chosen passwords get a slow hash.
//   - Sessions belong to the user who opened them.
//   - Limits apply per node, so no request waits for another node.
package access
