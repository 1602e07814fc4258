// Package compressed compresses the strings of a cache with zstd and learned dictionaries. It is the only package that knows their formats.
//
//	a value:      plain length (varint)  id of its dictionary (8 bytes, or zeros for none)  zstd frame
//	a dictionary: length of its scope (varint)  scope  zstd dictionary
//
// A leader compresses a value once, before the log (shard/internal/compress). Replicas store it as it is, and [AppendPlain] is the one way
// back. So no result depends on the version of an encoder.
//
// # Invariants
//
//   - A dictionary never changes. Its id is a hash of its bytes, so it means the same in any group, backup or cluster.
//   - A dictionary's text consists of runs, and each eight bytes in a row of a run were in eight samples.
//   - AppendPlain returns an error for any damaged value, and takes no more memory than the plain length.
//
// # The decoding of values
//
//   - A short value is decoded into memory that the next read uses again. One over 16 KiB gets its own, because callers keep those.
//   - GET and MGET decode a value over 64 KiB after they have released the lock.
//   - A group remembers its last long value until the next garbage collection, for a series of GETBITs.
//   - The feed keeps stored bytes and a reference to their dictionary. Its readers pay for the decoding.
//   - A value that fails to decode means a damaged replica. A read is refused, and the replica loads its state again. An entry halts it.
//
// See docs/decisions/0121-compression.md.
package compressed
