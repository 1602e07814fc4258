// Package login checks passwords quickly, and bounds guessing. See docs/decisions/0113-logins.md.
//
//   - A [Secret] is the stored hash of a password. With a salt, the hash is slow.
//   - [Verifiers] are fast hashes of the same passwords. They must never reach a disk.
//   - An [Exchange] shares the verifiers between the nodes.
//   - A [Keyring] checks the logins of one user, and a throttle in it delays guessers.
package login
