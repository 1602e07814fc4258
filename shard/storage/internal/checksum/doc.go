// Package checksum protects the entries of logs that have no checksum per entry: those of the kinds bolt and wal.
//
// [Append] adds it before an entry is stored, and [Remove] verifies it after a read.
//
// # Invariants
//
//   - The checksum is the last eight bytes of the entry's extensions.
//   - It is a part of the stored format, and never changes.
package checksum
