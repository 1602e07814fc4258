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
// See docs/decisions/0121-compression.md.
package compressed
