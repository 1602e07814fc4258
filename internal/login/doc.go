// Package login checks passwords quickly, and bounds guessing. See docs/decisions/0113-logins.md.
//
//   - A [Secret] is the stored hash of a password. With a salt, the hash is slow.
//   - [Verifiers] are fast hashes of the same passwords. They must never reach a disk.
//   - An [Exchange] shares the verifiers between the nodes.
//   - A [Keyring] checks the logins of one user, and a throttle in it delays guessers.
//
// # The sharing of verifiers
//
//   - The verifier is made with the slow hash, and travels beside it to the node that takes the change. The log entry does not have it.
//   - That node sends it to all others over the peer port.
//   - A node that lacks verifiers asks the others until it has them. So they outlive failovers and rolling restarts.
//
// A secret is stored according to its origin:
//
//   - >password, CONFIG SET requirepass, --requirepass, access.KeepSecret: stored as slow hash; needs a verifier yes.
//   - #sha256, a redis.conf or ACL file: stored as SHA-256, as in Redis; needs a verifier no.
//   - ringraft user add, access.NewSecret: stored as SHA-256 of 256 random bits; needs a verifier no.
//
// # Logins at a restarted node
//
//   - Before a restarted node serves, it takes the newest map of the nodes that answer.
//   - Its logins wait until the meta leader confirms that map, for up to 10 s after the start.
//   - Without a leader, it then uses the users that it has. Otherwise nobody could get its status or local reads in an outage.
//   - If such a login turns out to have used a revoked secret, all of that user's connections to the node lose their rights.
package login
